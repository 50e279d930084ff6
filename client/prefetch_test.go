package client_test

import (
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

func TestWhatADeadReceiverHadPrefetchedIsNotReleasedOverAndOver(t *testing.T) {
	t.Parallel()
	const count = 30
	r := newRig(t, func(q *broker.QueueSettings) { q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park" })
	r.send(make([]api.Outgoing, count)...)
	request := api.ReceiveRequest{Path: "q", Max: count, Prefetch: count - 1, Lock: time.Second}
	_, err := r.Receive(t.Context(), request)
	r.check(err)
	redistest.Eventually(t, "the locks have expired", func() bool {
		_, err := inclient.Store(r).Maintain(t.Context())
		r.check(err)
		queue, err := inclient.Store(r).Queue(t.Context(), "q")
		return err == nil && queue.Counts.Ready == count
	})
	request.Lock = time.Minute
	for range count {
		got, err := r.Receive(t.Context(), request)
		if err != nil || len(got) != 1 {
			t.Fatalf("got %d uncertain messages for one handler: %v", len(got), err)
		}
	}
	page, err := inclient.Store(r).ListJobs(t.Context(), "q", broker.JobRunning, "", count)
	if err != nil || len(page.Jobs) != count || page.Jobs[0].Attempt > 3 {
		t.Errorf("got %+v, %v; want at most the lost delivery, one release and this one", page.Jobs, err)
	}
}
