package admin

import (
	"context"
	"errors"
	"fmt"

	"parley/api"
	"parley/broker"
	"parley/internal/english"
)

// jobRows returns a row for each job that has the id. A job's record outlasts its message, and its history outlasts that.
func (t *trace) jobRows(ctx context.Context) (rows []api.TraceStep, err error) {
	if broker.CheckID("job id", t.id, broker.MaxIDChars) != nil {
		return nil, nil
	}
	defs, err := t.broker.Defined(ctx)
	if err != nil {
		return nil, err
	}
	for i := range defs.Queues {
		q := &defs.Queues[i]
		if !q.Jobs.On() || !t.visible(q.Name) || t.only != "" && t.only != q.Name {
			continue
		}
		found, err := t.findJob(ctx, api.JobRef{Queue: q.Name, ID: t.id}, false)
		if errors.Is(err, broker.ErrUnknownJob) || errors.Is(err, broker.ErrUnknownEntity) {
			continue
		} else if err != nil {
			return nil, err
		}
		rows = append(rows, jobRow(q.Name, &found))
	}
	return rows, nil
}

func jobRow(queue string, found *api.Job) api.TraceStep {
	job := found.Stored
	return api.TraceStep{
		Step: "message", Time: api.Time(job.CreatedAt), Queue: queue, ID: job.ID, Status: string(job.Status), Text: job.Error, TraceID: job.TraceID,
		Summary: fmt.Sprintf("job %s on %s", job.ID, queue), Command: english.Command("job show %s %s", queue, job.ID),
	}
}
