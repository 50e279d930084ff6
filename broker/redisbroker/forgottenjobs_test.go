package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestForgottenJobsDoNotCountTowardsMaxFinished(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("jobs", func(q *broker.QueueSettings) {
		q.Jobs, q.OnDeadLetter = broker.JobSettings{Retention: time.Hour, MaxFinished: 10, MaxWait: time.Hour}, "park"
	})
	finish := func(more int, wantKept int64) []broker.Job {
		t.Helper()
		x.send("jobs", more, broker.Outgoing{})
		x.settle("jobs", x.receive("jobs", model.ReceiveOptions{Max: more}), model.Settlement{Verdict: model.VerdictCommit})
		x.after(time.Minute)
		page, err := x.b.ListJobs(t.Context(), "jobs", broker.JobCompleted, "", 100)
		x.ok(err)
		queue, err := x.b.Queue(t.Context(), "jobs")
		x.ok(err)
		if int64(len(page.Jobs)) != wantKept || queue.FinishedJobs.Count != wantKept {
			t.Fatalf("%d jobs are listed and %d counted, want %d", len(page.Jobs), queue.FinishedJobs.Count, wantKept)
		}
		return page.Jobs
	}
	for _, newest := range finish(10, 10)[:6] {
		x.ok(x.b.JobHistory().Forget(t.Context(), "jobs", []string{newest.UID}))
	}
	finish(5, 9)
	finish(3, 10)
	finish(20, 10)
	x.audit()
}
