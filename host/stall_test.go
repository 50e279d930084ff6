package host

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// expectFast has the host prefetch as it does after many instant attempts.
func (r *running) expectFast() {
	m := r.host.monitors["q"]
	m.latency.add(time.Microsecond)
	m.streak.attempts.Store(2 * windowMax)
}

// The first host prefetches everything. The second has not seen a message, and must get its half of the workers busy while no attempt ends.
func TestPrefetchedUnitsMoveToAnIdleHost(t *testing.T) {
	const workers, messages = 8, 24
	for _, sessions := range []int{0, workers} {
		t.Run(fmt.Sprint("sessions=", sessions), func(t *testing.T) {
			t.Parallel()
			onEachBroker(t, func(t *testing.T, e *env) {
				var mu sync.Mutex
				next := map[string]int{}
				g := newGate()
				g.handle = func(ctx context.Context, inv *Invocation) model.Settlement {
					m := &inv.Unit.Messages[0]
					mu.Lock()
					if inv.Attempt != 1 || sessions > 0 && string(m.Body) != strconv.Itoa(next[m.SessionID]) {
						t.Errorf("attempt %d at message %s of session %q, which is at %d", inv.Attempt, m.Body, m.SessionID, next[m.SessionID])
					}
					next[m.SessionID]++
					mu.Unlock()
					return g.wait(ctx, g.pass)
				}
				join := func(name string, limit int) *running {
					return e.start(func(c *Config) {
						c.Name, c.Plugins = name, []PluginConfig{{Queue: "q", Runner: isolatedRunner{&g.fakeRunner, true}, MaxReaders: limit}}
					})
				}
				a := join("a", workers/2)
				a.expectFast()
				all := make([]broker.Outgoing, messages)
				for i := range all {
					if sessions > 0 {
						all[i] = broker.Outgoing{SessionID: strconv.Itoa(i % sessions), Body: []byte(strconv.Itoa(i / sessions))}
					}
				}
				if _, err := e.Send(t.Context(), "q", all...); err != nil {
					t.Fatal(err)
				}
				redistest.Eventually(t, "the first host to fetch", func() bool { return g.running.Load() > 0 })
				b := join("b", workers)
				g.untilRunning(t, workers)
				close(g.pass)
				e.committed(messages, "q", a, b)
				if got := g.runs.Load(); got != messages {
					t.Errorf("%d attempts at %d messages", got, messages)
				}
			})
		})
	}
}

func TestASlowBurstAfterFastMessagesUsesEveryWorker(t *testing.T) {
	const workers, messages = 8, 32
	// The shorter attempts are below prefetchTimeout, and only their sum is above it.
	for _, takes := range []time.Duration{90 * time.Millisecond, time.Minute} {
		t.Run(takes.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := newFakeBroker("q")
				r := start(t, b, one(PluginConfig{Runner: &fakeRunner{handle: sleeps(takes)}, MaxReaders: workers}))
				r.expectFast()
				b.send("q", "", messages)
				r.until((messages/workers+2)*takes, "all done", func() bool { return len(b.done("q")) == messages })
				if got := r.info("q").Settled[model.Released]; got > 2*messages {
					t.Errorf("%d releases: units go back and forth", got)
				}
			})
		})
	}
}

func TestAStalledWorkerPrefetchesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, one(PluginConfig{Runner: &fakeRunner{handle: sleeps(2 * time.Second)}, MaxReaders: 1}))
		r.expectFast()
		b.send("q", "", 1)
		time.Sleep(time.Second)
		b.send("q", "", 3)
		r.until(time.Minute, "all done", func() bool { return len(b.done("q")) == 4 })
		if got := r.info("q").Settled[model.Released]; got > 0 {
			t.Errorf("%d units were fetched for the busy worker and released", got)
		}
	})
}
