package redisbroker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// The results together exceed the budget of one call several times.
func TestConcurrentReadsGetTheirOwnJobs(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("jobs", func(q *broker.QueueSettings) {
		q.Jobs, q.OnDeadLetter = broker.JobSettings{Retention: time.Hour, MaxFinished: 1000, MaxWait: time.Hour}, "park"
	})
	const jobs = 300
	resultOf := func(id string) []byte { return bytes.Repeat([]byte(id), 8000) }
	for i := range jobs {
		id := fmt.Sprintf("%04d", i)
		x.send("jobs", 1, broker.Outgoing{MessageID: id})
		result := model.Effect{Kind: model.EffectJobResult, Queue: "jobs", Value: resultOf(id)}
		x.settle("jobs", x.receive("jobs", model.ReceiveOptions{Max: 1}), model.Settlement{Verdict: model.VerdictCommit, Effects: []model.Effect{result}})
	}
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	var readers sync.WaitGroup
	for i := range jobs {
		id := fmt.Sprintf("%04d", i)
		readers.Go(func() {
			if job, err := x.b.Job(t.Context(), "jobs", id, ""); err != nil || job.ID != id || !bytes.Equal(job.Result, resultOf(id)) {
				t.Errorf("job %s: got %q with %.8q, and %v", id, job.ID, job.Result, err)
			}
			if _, err := x.b.Job(t.Context(), "jobs", "no "+id, ""); !errors.Is(err, broker.ErrUnknownJob) {
				t.Errorf("an unknown job: got %v", err)
			}
		})
		readers.Go(func() { _, _ = x.b.Job(cancelled, "jobs", id, "") }) // it must fail no other read
	}
	readers.Wait()
}
