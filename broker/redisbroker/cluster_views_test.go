package redisbroker

import (
	"context"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/testkit/redistest"
)

// TestClusterShowsAllQueuesAndEvents: they are on several masters, each with a clock of its own.
func TestClusterShowsAllQueuesAndEvents(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	_, fx := leastHarness(t, redistest.StartCluster(t).Nodes...)
	b := fx.b
	var defs broker.Definitions
	var names []string
	for i := range 6 {
		names = append(names, fmt.Sprint("q", i))
		defs.Queues = append(defs.Queues, broker.DefaultQueue(names[i], false))
	}
	if _, err := b.Apply(ctx, defs, false); err != nil {
		t.Fatal(err)
	}
	told := make(chan string, 100)
	go func() {
		_ = b.Events(ctx, broker.EventQuery{Follow: true}, func(e broker.Event) bool { told <- e.Queue; return true })
	}()
	for _, n := range names {
		if err := b.SetStatus(ctx, n, broker.QueueDisabled); err != nil {
			t.Fatal(err)
		}
		if got := <-told; got != n {
			t.Errorf("told of %s, want %s", got, n)
		}
	}
	var events, queues []string
	if err := b.Events(ctx, broker.EventQuery{}, func(e broker.Event) bool { events = append(events, e.Queue); return true }); err != nil {
		t.Fatal(err)
	}
	err := b.EachQueue(ctx, func(name string, q broker.QueueInfo, err error) bool {
		if err == nil && q.Disabled != nil {
			queues = append(queues, name)
		}
		return true
	})
	if d := cmp.Diff([][]string{names, names}, [][]string{events, queues}); d != "" || err != nil {
		t.Errorf("%v, events and queues (-want +got):\n%s", err, d)
	}
	m, err := b.Measure(ctx)
	if err != nil || len(m.Queues) != len(names) || len(m.Servers) != 3 || m.Servers[0].Used == 0 {
		t.Errorf("measures: got %d queues, servers %+v, %v", len(m.Queues), m.Servers, err)
	}
}
