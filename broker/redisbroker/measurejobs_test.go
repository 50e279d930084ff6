package redisbroker_test

import (
	"maps"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestMeasureCountsTheJobsOfJobQueuesOnly(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	ok := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	b, err := redisbroker.Open(ctx, redisbroker.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	ok(b, err)
	t.Cleanup(func() { _ = b.Close() })
	reports := broker.DefaultQueue("reports", false)
	reports.Jobs, reports.OnDeadLetter = broker.DefaultJobs(), "park"
	ok(b.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{reports, broker.DefaultQueue("plain", false)}}, false))
	const commit, dead = model.VerdictCommit, model.VerdictDeadLetter
	for _, verdict := range []model.Verdict{commit, commit, commit, commit, dead, dead, dead} {
		ok(b.Send(ctx, "reports", broker.Outgoing{}))
		got, err := b.Receive(ctx, "reports", model.ReceiveOptions{Max: 1, Top: 1})
		ok(got, err)
		ok(b.Settle(ctx, "reports", got[0].Token, model.Settlement{Unit: got[0].Unit, Verdict: verdict, Reason: "Bad"}))
	}
	for _, m := range []broker.Outgoing{{MessageID: "a"}, {}, {}, {Delay: time.Hour}, {Delay: time.Hour}} {
		ok(b.Send(ctx, "reports", m))
	}
	ok(b.CancelJob(ctx, "reports", "a", ""))
	ok(b.Receive(ctx, "reports", model.ReceiveOptions{Max: 1, Top: 1}))

	m, err := b.Measure(ctx)
	ok(m, err)
	got := map[string]map[broker.JobStatus]int64{}
	for _, q := range m.Queues {
		got[q.Name] = q.JobCounts
	}
	want := map[broker.JobStatus]int64{"scheduled": 2, "queued": 1, "running": 1, "retrying": 0, "waiting": 0, "completed": 4, "failed": 3, "cancelled": 1}
	if !maps.Equal(got["reports"], want) || got["plain"] != nil {
		t.Errorf("got %v, want %v for reports only", got, want)
	}
}
