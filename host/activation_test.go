package host

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestAC_10_the_first_message_starts_one_reader(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		r := e.start(one(PluginConfig{Runner: &fakeRunner{}, MaxReaders: 8}))
		if i := r.info("q"); i.State != Inactive || i.ReadersStarted != 0 {
			t.Errorf("idle: got %s after %d readers, want INACTIVE after none", i.State, i.ReadersStarted)
		}
		e.send("q", "", 1)
		e.committed(1, "q", r)
		if got := r.info("q").ReadersStarted; got != 1 {
			t.Errorf("readers started: got %d, want 1", got)
		}
	})
}

func TestAC_1_no_readers_allowed_starts_none_and_warns(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		f := &fakeRunner{}
		r := e.start(func(c *Config) {
			c.Plugins = []PluginConfig{{Name: "p", Queue: "q", Runner: f, MaxReaders: NoReaders}, {Name: "o", Queue: "other", Runner: &fakeRunner{}}}
			c.PollInterval, c.IdleTimeout = 10*time.Millisecond, time.Millisecond
		})
		e.send("q", "", 3)
		e.send("other", "", 1)
		e.committed(1, "other", r) // its wake-up came after that of q
		polls := e.sweeps.Load()
		redistest.Eventually(t, "three more polls", func() bool { return e.sweeps.Load() >= polls+3 })
		e.mu.Lock()
		opened := e.opened["q"]
		e.mu.Unlock()
		if n := f.runs.Load(); n != 0 || opened != 0 {
			t.Errorf("got %d runs and %d readers, want none", n, opened)
		}
		if n := r.log.count("max_queue_readers is 0"); n != 1 {
			t.Errorf("warnings: got %d, want 1", n)
		}
	})
}

func TestAC_13_one_group_keeps_one_reader_working(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		var order []int64
		f := &fakeRunner{handle: func(_ context.Context, inv *Invocation) model.Settlement {
			order = append(order, inv.Unit.Messages[0].SequenceNumber)
			return model.Settlement{}
		}}
		r := e.start(one(PluginConfig{Runner: f, MaxReaders: 5}))
		e.send("q", "session", 100)
		e.committed(100, "q", r)
		if got := f.peak.Load(); got != 1 {
			t.Errorf("handlers at once: got %d, want 1", got)
		}
		if !slices.IsSorted(order) {
			t.Errorf("one session was handled out of order: %v", order)
		}
	})
}

func TestAC_11_many_groups_grow_to_the_limit_of_all_hosts(t *testing.T) {
	for n := 1; n <= 2; n++ {
		t.Run(fmt.Sprintf("%d hosts", n), func(t *testing.T) {
			onEachBroker(t, func(t *testing.T, e *env) {
				g := newGate()
				var hosts []*running
				for range n {
					hosts = append(hosts, e.start(one(PluginConfig{Runner: g, MaxReaders: 7})))
				}
				for s := range 40 {
					e.send("q", fmt.Sprint("s", s), 1)
				}
				g.untilRunning(t, 7)
				close(g.pass)
				e.committed(40, "q", hosts...)
				if got := g.peak.Load(); got != 7 {
					t.Errorf("handlers at once: got %d, want 7", got)
				}
			})
		})
	}
}

func TestRampUpTakesNoTicks(t *testing.T) { // AC-12, ours: several at once
	onEachBroker(t, func(t *testing.T, e *env) {
		g := newGate()
		e.start(func(c *Config) {
			one(PluginConfig{Runner: g, MaxReaders: 8})(c)
			c.PollInterval, c.Maintainer = time.Hour, nil
		})
		e.send("q", "", 100)
		g.untilRunning(t, 8)
	})
}

func TestAC_17_lowering_the_limit_kills_nothing(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		g := newGate()
		r := e.start(one(PluginConfig{Runner: g, MaxReaders: 6}))
		e.send("q", "", 20)
		g.untilRunning(t, 6)
		if err := r.host.SetMaxReaders("q", 2); err != nil {
			t.Fatal(err)
		}
		g.let(6)
		e.committed(6, "q", r)
		g.peak.Store(0)
		g.untilRunning(t, 2)
		g.let(14)
		e.committed(20, "q", r)
		if got := g.peak.Load(); got > 2 {
			t.Errorf("handlers at once under the new limit: got %d, want 2", got)
		}
		if n := g.cancelled.Load() + r.info("q").Settled[model.Released]; n != 0 {
			t.Errorf("attempts that the new limit ended: got %d, want 0", n)
		}
	})
}

func TestAC_17_raising_the_limit_starts_more_at_once(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		g := newGate()
		r := e.start(one(PluginConfig{Runner: g, MaxReaders: 2}))
		e.send("q", "", 100)
		g.untilRunning(t, 2)
		if err := r.host.SetMaxReaders("q", 9); err != nil {
			t.Fatal(err)
		}
		redistest.Eventually(t, "more to run beside the first two", func() bool { return g.running.Load() > 2 })
	})
}

func TestAC_17_activation_off_and_on_with_a_backlog_starts_at_once(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		f := &fakeRunner{}
		r := e.start(func(c *Config) {
			c.Plugins = []PluginConfig{{Name: "p", Queue: "q", Runner: f}, {Name: "o", Queue: "other", Runner: &fakeRunner{}}}
			c.PollInterval, c.IdleTimeout = 10*time.Millisecond, time.Millisecond
		})
		if err := r.host.Activate("q", false); err != nil {
			t.Fatal(err)
		}
		e.send("q", "", 10)
		e.send("other", "", 1)
		e.committed(1, "other", r)
		polls := e.sweeps.Load()
		redistest.Eventually(t, "three more polls", func() bool { return e.sweeps.Load() >= polls+3 })
		if got := f.runs.Load(); got != 0 {
			t.Fatalf("runs while activation is off: got %d, want 0", got)
		}
		e.blind.Store(true) // so that no poll starts what the switch must start
		if err := r.host.Activate("q", true); err != nil {
			t.Fatal(err)
		}
		e.committed(10, "q", r)
	})
}

func TestAC_15_idle_readers_exit_and_a_message_starts_the_next(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		r := e.start(func(c *Config) {
			one(PluginConfig{Runner: &fakeRunner{}})(c)
			c.IdleTimeout = 10 * time.Millisecond
		})
		e.send("q", "", 10)
		e.committed(10, "q", r)
		redistest.Eventually(t, "the readers to close", func() bool { i := r.info("q"); return i.Readers == 0 && i.State == Inactive })
		e.blind.Store(true)
		e.send("q", "", 1)
		e.committed(11, "q", r)
	})
}

func TestMonitorStates(t *testing.T) { // AC-6
	onEachBroker(t, func(t *testing.T, e *env) {
		g := newGate()
		e.door = make(chan struct{})
		r := e.start(one(PluginConfig{Runner: g}))
		is := func(want State) {
			t.Helper()
			redistest.Eventually(t, string(want), func() bool { return r.info("q").State == want })
		}
		is(Inactive)
		e.send("q", "", 1)
		is(Notified)
		close(e.door)
		is(ReceivesOccurring)
		g.let(1)
		is(Inactive)
	})
}

func TestLostWakeUpIsFoundByThePoller(t *testing.T) { // AC-9
	onEachBroker(t, func(t *testing.T, e *env) {
		g := newGate()
		e.deaf = true
		r := e.start(func(c *Config) {
			one(PluginConfig{Runner: g})(c)
			c.PollInterval, c.Maintainer = 10*time.Millisecond, nil
		})
		e.send("q", "", 1)
		g.untilRunning(t, 1)
		redistest.Eventually(t, "a turn that finds nothing", func() bool { return r.info("q").EmptyTurns > 0 })
		e.send("q", "", 1) // beside a handler that takes long
		g.untilRunning(t, 2)
	})
}

func TestBurstStaysInTheBroker(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		g := newGate()
		r := e.start(func(c *Config) {
			c.Plugins = []PluginConfig{{Name: "p", Queue: "q", Runner: g, MaxReaders: 32}, {Name: "o", Queue: "other", Runner: &fakeRunner{}}}
		})
		e.send("q", "", 1000)
		g.untilRunning(t, 32)
		e.send("other", "", 1)
		e.committed(1, "other", r)
		close(g.pass)
		e.committed(1000, "q", r)
		if peak, runs := g.peak.Load(), g.runs.Load(); peak != 32 || runs != 1000 {
			t.Errorf("got %d runs, %d at once; want 1000, 32 at once", runs, peak)
		}
	})
}

func TestQueueOffStopsReadersWithOneLine(t *testing.T) { // AC-8
	onEachBroker(t, func(t *testing.T, e *env) {
		e.define(broker.DefaultQueue("poison", true))
		var good atomic.Bool
		f := &fakeRunner{handle: func(context.Context, *Invocation) model.Settlement {
			if good.Load() {
				return model.Settlement{}
			}
			return model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, FailText: "no"}
		}}
		r := e.start(one(PluginConfig{Queue: "poison", Runner: f, MaxReaders: 4}))
		e.send("poison", "session", 1)
		redistest.Eventually(t, "the queue to be off without a reader", func() bool {
			i := r.info("poison")
			return i.Off && i.Readers == 0 && i.State == Inactive
		})
		if got := f.runs.Load(); got != broker.DefaultRollbacks {
			t.Errorf("runs: got %d, want %d", got, broker.DefaultRollbacks)
		}
		good.Store(true)
		if err := e.SetStatus(t.Context(), "poison", broker.QueueActive); err != nil {
			t.Fatal(err)
		}
		e.committed(1, "poison", r)
		if off, on := r.log.count("queue is off"), r.log.count("queue is on"); off != 1 || on != 1 {
			t.Errorf("lines about off and on: got %d and %d, want one each", off, on)
		}
	})
}

// TestNoReaderStartsBeforeRun, whatever is changed of a host until then.
func TestNoReaderStartsBeforeRun(t *testing.T) {
	b := newFakeBroker("q")
	cfg := Config{Readers: b, Waker: b, Maintainer: b}
	one(PluginConfig{Runner: &fakeRunner{}})(&cfg)
	h, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	_, err = h.SetRunner("q", &fakeRunner{})
	if err := errors.Join(err, h.Activate("q", true), h.SetMaxReaders("q", 2)); err != nil {
		t.Fatal(err)
	}
	if !h.tasks.wait(time.Minute) || h.Monitors()[0].ReadersStarted != 0 {
		t.Errorf("a reader was started: %+v", h.Monitors())
	}
}
