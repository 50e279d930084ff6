package audit

import (
	"context"
	"slices"

	"parley/broker/redisbroker/internal/layout"
)

var (
	unfinishedIndexes = []string{layout.IndexScheduled, layout.IndexActive, layout.IndexWaiting, layout.IndexFailed}
	jobIndexes        = append(slices.Clip(unfinishedIndexes), layout.IndexCompleted, layout.IndexCancelled, layout.KeyEarly)
)

// jobs compares the records of a job queue with their messages, timers, journals and parents.
func (a *auditor) jobs(ctx context.Context, queue string, repair bool) error {
	return a.auditor.eachJobPage(ctx, queue, jobIndexes, repair, func(p page) error {
		orphans, err := a.auditor.orphans(ctx, queue, p.children, repair)
		if err != nil {
			return err
		}
		if repair {
			p.repaired = append(p.repaired, orphans...)
		} else {
			p.differences = append(p.differences, orphans...)
		}
		return a.report(p)
	})
}

func (au *Auditor) eachJobPage(ctx context.Context, queue string, indexes []string, repair bool, each func(page) error) error {
	if e, _ := au.dir.Now().Queue(queue); !e.Settings.Jobs.On() {
		return nil
	}
	for _, index := range indexes {
		if err := au.eachPage(ctx, "job_audit", queue, repair, each, index); err != nil {
			return err
		}
	}
	return nil
}
