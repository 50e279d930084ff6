package jobs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model/jobhistory"
)

// witnessOf names the last saved job of a page for job/jobcopies.lua, or returns "". It leaves out the id, which a forget must erase.
func witnessOf(page []*Archived, rejectedIDs []string) string {
	for _, a := range slices.Backward(page) {
		if job := &a.Job; !slices.Contains(rejectedIDs, job.ID) {
			return fmt.Sprintf("%d %d %s", job.CreatedAt.UnixMilli(), job.FinishedAt.UnixMilli(), job.UID)
		}
	}
	return ""
}

// countMissing returns how many jobs were in the copies after the last one whose witness the database has, or has rightly deleted.
func (js *Jobs) countMissing(ctx context.Context, q *broker.QueueSettings, store jobhistory.Store, copies string) (missing int64, err error) {
	forgotten, err := store.Forgotten(ctx, q.Name)
	if err != nil {
		return 0, err
	}
	now, err := js.conn.Time(ctx, js.conn.Keys().Prefix(q.Name)+"meta")
	if err != nil {
		return 0, err
	}
	for _, line := range slices.Backward(strings.Split(copies, "\n")) {
		var jobs, copiedAt, created, finished int64
		var uid string
		if _, err := fmt.Sscan(line, &jobs, &copiedAt, &created, &finished, &uid); err != nil {
			continue // a damaged line must not stop the copy
		}
		if slices.Contains(forgotten, uid) || now.Sub(time.UnixMilli(finished)) >= q.Jobs.History.Keep {
			break
		}
		justBefore := jobhistory.Position{Created: time.UnixMilli(created), Number: numberOf(uid) + 1}
		rows, err := store.Scan(ctx, jobhistory.Query{Queue: q.Name, After: justBefore, Limit: 1})
		if err != nil || len(rows) > 0 && rows[0].UID == uid {
			return missing, err
		}
		missing += jobs
	}
	return missing, nil
}
