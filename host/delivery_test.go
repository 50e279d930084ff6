package host

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

func TestASlowUnitDelaysNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		f := &fakeRunner{handle: func(ctx context.Context, inv *Invocation) model.Settlement {
			if inv.Unit.Messages[0].SequenceNumber%50 == 1 {
				return sleeps(20*time.Second)(ctx, inv)
			}
			return sleeps(20*time.Microsecond)(ctx, inv)
		}}
		r := start(t, b, one(PluginConfig{Runner: f, MaxReaders: 16}))
		b.send("q", "", 500) // ten of them slow
		time.Sleep(5 * time.Second)
		if got := len(b.done("q")); got != 490 {
			t.Errorf("done while ten slow ones run: got %d, want 490", got)
		}
		r.until(time.Minute, "all done", func() bool { return len(b.done("q")) == 500 })
	})
}

func TestWindowFollowsTheSpeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		var takes atomic.Int64
		f := &fakeRunner{handle: func(ctx context.Context, inv *Invocation) model.Settlement {
			return sleeps(time.Duration(takes.Load()))(ctx, inv)
		}}
		r := start(t, b, one(PluginConfig{Runner: f, MaxReaders: 4}))
		for _, c := range []struct {
			takes time.Duration
			want  int
		}{{10 * time.Microsecond, 32}, {100 * time.Microsecond, 20}, {900 * time.Microsecond, 2}, {5 * time.Millisecond, 1}, {300 * time.Microsecond, 6}} {
			takes.Store(int64(c.takes))
			before := len(b.done("q"))
			b.send("q", "", 200)
			r.until(time.Minute, "200 more done", func() bool { return len(b.done("q")) == before+200 })
			if got := r.info("q").Window; got != c.want {
				t.Errorf("window at %v: got %d, want %d", c.takes, got, c.want)
			}
		}
	})
}

func TestTurnsAreCoalesced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		b.rtt = 200 * time.Microsecond
		f := &fakeRunner{handle: sleeps(5 * time.Microsecond)}
		r := start(t, b, one(PluginConfig{Runner: f, MaxReaders: 64}))
		b.send("q", "", 20_000)
		r.until(time.Minute, "all done", func() bool { return len(b.done("q")) == 20_000 })
		if got := b.count("turn"); got > 20_000/64 {
			t.Errorf("turns for 20,000 units: got %d, want at least 64 units a turn", got)
		}
	})
}

func TestAnUncertainUnitRunsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		f := &fakeRunner{handle: sleeps(50 * time.Microsecond)}
		r := start(t, b, one(PluginConfig{Runner: f, MaxReaders: 2}))
		b.send("q", "", 200)
		r.until(time.Second, "the window is wide", func() bool { return r.info("q").Window == windowMax && len(b.done("q")) == 200 })
		b.mu.Lock()
		for _, i := range []int{3, 40, 41} {
			b.queues["q"].ready = append(b.queues["q"].ready, &fakeMessage{uncertain: true, msg: broker.Message{SequenceNumber: int64(1000 + i)}})
		}
		b.queues["q"].seq = 2000
		b.mu.Unlock()
		b.send("q", "", 100)
		r.until(time.Second, "all done", func() bool { return len(b.done("q")) == 303 })
	}) // the broker finds fault with an uncertain unit that is not alone
}

func TestUncertainUnitsAloneOnAQueueAreFound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, func(c *Config) {
			one(PluginConfig{Runner: &fakeRunner{}, MaxReaders: 2})(c)
			c.PollInterval = time.Hour
		})
		r.host.monitors["q"].latency.add(time.Microsecond)
		b.mu.Lock()
		for i := range 3 {
			b.queues["q"].ready = append(b.queues["q"].ready, &fakeMessage{uncertain: true, msg: broker.Message{SequenceNumber: int64(i)}})
		}
		b.wakeLocked(b.queues["q"])
		b.mu.Unlock()
		r.until(time.Second, "all done", func() bool { return len(b.done("q")) == 3 })
	})
}

func TestOrderOfAGroupSurvivesEverything(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		b.rtt = 150 * time.Microsecond
		var mu sync.Mutex
		seen := make(map[string][]int64)
		n := 0
		f := &fakeRunner{handle: func(ctx context.Context, inv *Invocation) model.Settlement {
			mu.Lock()
			n++
			fails, takes := n%13 == 0, time.Duration(n%5)*100*time.Microsecond
			mu.Unlock()
			if !sleep.For(ctx, takes) || fails {
				return model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonTrap}
			}
			mu.Lock()
			defer mu.Unlock()
			seen[inv.Unit.Group] = append(seen[inv.Unit.Group], inv.Unit.Messages[0].SequenceNumber)
			return model.Settlement{}
		}}
		hosts := make([]*running, 2)
		for i := range hosts {
			hosts[i] = start(t, b, one(PluginConfig{Runner: f, MaxReaders: 24}))
		}
		for i := range 2000 {
			b.send("q", fmt.Sprint("g", i%20), 1)
		}
		hosts[0].until(5*time.Minute, "all done", func() bool { return len(b.done("q")) == 2000 })
		for g, seqs := range seen {
			if !slices.IsSorted(seqs) {
				t.Errorf("group %s was handled out of order: %v", g, seqs)
			}
		}
	})
}
