package console

import (
	"context"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/testkit/redistest"
)

func TestQueuesAreSortedByTrouble(t *testing.T) {
	t.Parallel()
	now := time.Now()
	row := func(name string, served bool, inflow int64, change func(*broker.QueueInfo)) *queueRow {
		info := &broker.QueueInfo{QueueSettings: broker.DefaultQueue(name, false), Status: broker.QueueActive, At: now}
		change(info)
		q := api.NewQueue(info)
		if q.QueueState = api.NewQueueState(info, nil); served {
			q.Hosts = []string{"web1"}
		}
		return newQueueRow(&q, nil, []broker.Traffic{{DeadLettered: inflow}})
	}
	want := []*queueRow{
		row("off", true, 0, func(q *broker.QueueInfo) { q.Status = broker.QueueOff }),
		row("blocked", true, 0, func(q *broker.QueueInfo) { q.Blocked = []broker.BlockedTask{{Task: "forwarding"}} }),
		row("disabled", true, 0, func(q *broker.QueueInfo) { q.Status = broker.QueueDisabled }),
		row("no host", false, 0, func(q *broker.QueueInfo) { q.Counts.Ready = 1 }),
		row("older", true, 0, func(q *broker.QueueInfo) { q.Oldest = now.Add(-time.Hour) }),
		row("old", true, 99, func(q *broker.QueueInfo) { q.Oldest = now.Add(-time.Minute) }),
		row("failing fast", true, 9, func(*broker.QueueInfo) {}),
		row("failing", true, 1, func(q *broker.QueueInfo) { q.Counts.DeadLetter = 99 }),
		row("unserved but empty", false, 0, func(*broker.QueueInfo) {}),
	}
	got := slices.Clone(want)
	slices.Reverse(got)
	slices.SortStableFunc(got, byTrouble)
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("row %d is %q, want %q", i, got[i].Name, want[i].Name)
		}
	}
}

func TestAChartShowsRatesAndGaps(t *testing.T) {
	t.Parallel()
	history := broker.TrafficHistory{Step: time.Minute, Sampled: []time.Duration{time.Minute, 0, time.Minute, 15 * time.Second}}
	c := newChart("", "", &history, []broker.Traffic{{Enqueued: 60}, {}, {Enqueued: 120}, {Enqueued: 60}}, time.Second, enqueued)
	if s := c.Series[0]; c.Top != "4" || s.Latest != "4" || s.Line != "M 0 75.0h0M 2 50.0 3 0.0h0" {
		t.Errorf("top %s, latest %s, line %s", c.Top, s.Latest, s.Line)
	}
}

func TestTheMapDrawsACycleWithoutOverlap(t *testing.T) {
	t.Parallel()
	m := &topology{byKey: map[string]*mapNode{}}
	node := func(name string) *mapNode { return m.add("queue", &mapNode{Name: name}) }
	for _, edge := range []string{"ab", "ac", "bd", "cd", "db", "xy"} {
		m.connect(node(edge[:1]), node(edge[1:]), "", "")
	}
	m.layOut(func(n *mapNode) bool { return n.Name == "c" })
	places := map[[2]int]bool{}
	for _, n := range m.Nodes {
		places[[2]int{n.X, n.Y}] = true
	}
	if len(m.Nodes) != 4 || len(places) != 4 || len(m.Edges) != 5 {
		t.Errorf("%d nodes in %d places, and %d edges", len(m.Nodes), len(places), len(m.Edges))
	}
}

func TestAWaterfallPlacesBarsOnOneAxis(t *testing.T) {
	t.Parallel()
	at := func(ms int) api.Time { return api.Time(time.UnixMilli(1e12 + int64(ms))) }
	var p tracePage
	p.layOut([]api.TraceStep{
		{Step: "send", Time: at(100), Duration: 100 * time.Millisecond},
		{Depth: 1, Step: "message"},
		{Depth: 2, Step: "attempt", Time: at(1000), Duration: 500 * time.Millisecond},
	})
	for i, want := range []time.Duration{0, 100 * time.Millisecond, 500 * time.Millisecond} {
		if row := p.Rows[i]; row.Offset != want || i > 0 && int(row.X+row.Width+0.5) != 100 {
			t.Errorf("row %d starts at %v and ends at %.1f %%", i, row.Offset, row.X+row.Width)
		}
	}
}

func TestALongSearchCanBeCancelledAndRestarted(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	v := &visit{Handler: s.handler, r: httptest.NewRequest("GET", "/", nil)}
	var c searches[int]
	started := make(chan struct{}, 2)
	state := func() searchState {
		_, state := c.get(v, "key", "", func(ctx context.Context, _ *int) error {
			started <- struct{}{}
			<-ctx.Done()
			return ctx.Err()
		})
		return state
	}
	if first, second := state(), state(); !first.Running || !second.Running {
		t.Fatalf("the search is %+v, then %+v", first, second)
	}
	c.control("key", "stop")
	redistest.Eventually(t, "the search to stop", func() bool { return state().Stopped })
	if len(started) != 1 {
		t.Errorf("%d searches were started, want 1", len(started))
	}
	if c.control("key", "restart"); !state().Running {
		t.Error("the search did not start again")
	}
}
