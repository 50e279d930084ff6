package main

import (
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// rereadEnds asks, as soon as Redis answers after a loss, for the jobs that clients saw completed in the lost interval. Such an end lasts if a
// database committed it, so Redis must never show the job as it was before.
func (w *world) rereadEnds(lostSince time.Time) {
	const mostJobs = 8 // one stale answer is enough, and all come within moments
	asked := 0
	for _, e := range w.every(sawEnd) {
		i := slices.IndexFunc(w.clients, func(c *client) bool { return len(c.messages) > 0 && c.messages[0].ID == e.subject })
		endWasLost := e.job.Status == broker.JobCompleted && e.job.CreatedAt.Before(lostSince) && e.job.FinishedAt.After(lostSince)
		if i < 0 || !endWasLost || asked == mostJobs {
			continue
		}
		if q := w.clients[i].queue; q.database && !w.operates(q, "recreate") {
			asked++
			w.spawn(&w.background, func() { w.rereadEnd(q, e.job) })
		}
	}
}

func (w *world) rereadEnd(q *entity, ended *broker.Job) {
	for deadline := time.Now().Add(horizon); time.Now().Before(deadline) && w.sleep(10*time.Millisecond); {
		j, err := w.broker.Job(w.ctx, q.name, ended.ID, ended.UID)
		if err == nil && !j.Status.Done() {
			w.reportFault(q, "the job %q had completed with a database, and is %s after the loss", j.ID, j.Status)
		}
		if !model.Unanswered(err) {
			return
		}
	}
}
