package guest

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/testkit/redistest"
)

// budgetFor returns a budget in which that many bytes of instances fit, whatever else the test process holds.
func budgetFor(bytes int64) *Budget {
	b := NewBudget(bytes * 100 / fillPercent)
	b.sampledAt, b.runtime = mono()+int64(time.Hour), -executableBytes
	return b
}

// held are attempts that wait in a call until they are let go.
type held struct {
	inside  atomic.Int64
	proceed chan struct{}
	all     sync.WaitGroup
}

func hold(t *testing.T, p *Plugin, verb string, n int) *held {
	h := &held{proceed: make(chan struct{})}
	for range n {
		inv := calling(verb, "https://api.test")
		inv.HTTP = func(*host.HTTPRequest, host.HTTPTransport) (host.HTTPTransport, error) {
			return func(ctx context.Context) (*host.HTTPResponse, error) {
				h.inside.Add(1)
				select {
				case <-h.proceed:
				case <-ctx.Done():
				}
				return &host.HTTPResponse{Status: 200}, nil
			}, nil
		}
		h.all.Go(func() {
			if s := p.Run(t.Context(), inv).Settlement; s.Verdict != broker.VerdictCommit {
				t.Errorf("got %+v", s)
			}
		})
	}
	return h
}

func (h *held) await(t *testing.T, n int) {
	t.Helper()
	redistest.Eventually(t, "attempts to run", func() bool { return h.inside.Load() >= int64(n) })
}

func (h *held) finish() {
	close(h.proceed)
	h.all.Wait()
}

func budgeted(t *testing.T, b *Budget) *Plugin {
	return load(t, goGuest(t, "testdata/caller"), Options{Budget: b, Capabilities: []Capability{"http:https://api.test"}, Limits: Limits{Time: time.Hour}})
}

func TestABudgetBoundsInstancesAndMovesThemBetweenPlugins(t *testing.T) {
	t.Parallel()
	const room = 120 << 20
	b := budgetFor(room)
	first, second := budgeted(t, b), budgeted(t, b)
	for _, p := range []*Plugin{first, second} {
		hold(t, p, "ballast", 1).finish()
		fit := p.MaxAttempts()
		if fit < 3 || int64(fit)*(16<<20) > room {
			t.Fatalf("%d instances of over 16 MiB fit in %d MiB", fit, room>>20)
		}
		h := hold(t, p, "ballast", 20)
		h.await(t, fit-1) // the second plugin gets there only by closing the idle instances of the first
		redistest.Eventually(t, "the others to wait", func() bool { return p.running.Load() == 20 })
		if used, inside := b.linear.Load(), h.inside.Load(); used > room || inside > int64(fit) {
			t.Errorf("%d attempts run in %d MiB", inside, used>>20)
		}
		h.finish()
	}
	first.CloseIdle(0)
	second.CloseIdle(0)
	if b.linear.Load() != 0 || b.committed() != 0 {
		t.Errorf("without instances %d bytes are used and %d committed", b.linear.Load(), b.committed())
	}
}

func TestAPluginAlwaysGetsOneInstance(t *testing.T) {
	t.Parallel()
	p := budgeted(t, budgetFor(1))
	p.CloseIdle(0)
	h := hold(t, p, "get", 5)
	h.await(t, 1)
	redistest.Eventually(t, "the others to wait", func() bool { return p.running.Load() == 5 })
	h.finish()
	if p.Idle() != 1 || p.MaxAttempts() != 1 {
		t.Errorf("%d instances, %d attempts fit", p.Idle(), p.MaxAttempts())
	}
}

func TestThePoolKeepsWhatWasUsedRecently(t *testing.T) {
	t.Parallel()
	p := budgeted(t, nil)
	burst := hold(t, p, "get", 5)
	burst.await(t, 5)
	burst.finish()
	if p.CloseUnused(time.Hour); p.Idle() != 5 {
		t.Fatalf("%d instances are left of 5", p.Idle())
	}
	between := mono()
	trickle := hold(t, p, "get", 2)
	trickle.await(t, 2)
	trickle.finish()
	unused := p.pool.takeUnusedSince(between)
	for _, in := range unused {
		in.close()
	}
	if len(unused) != 3 || p.Idle() != 2 {
		t.Errorf("%d unused and %d idle, want 3 and 2", len(unused), p.Idle())
	}
	if p.CloseUnused(0); p.Idle() != 0 {
		t.Errorf("%d instances are left", p.Idle())
	}
}

func TestWaitingIsNotRunning(t *testing.T) {
	c := &clock{plugin: &Plugin{opts: Options{Limits: DefaultLimits}}}
	c.begin(t.Context(), 0, 0)
	defer c.endBusy()
	before := c.runningSince
	waited := c.block(5*time.Millisecond, nil)
	if c.shareProcessor(before + int64(waited)); c.processorSince != 0 {
		t.Errorf("after waiting for %v the guest queues for a processor", waited)
	}
}
