package guest

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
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
		inv.HTTP = func(*model.HTTPRequest, model.HTTPTransport) (model.HTTPTransport, error) {
			return func(ctx context.Context) (*model.HTTPResponse, error) {
				h.inside.Add(1)
				select {
				case <-h.proceed:
				case <-ctx.Done():
				}
				return &model.HTTPResponse{Status: 200}, nil
			}, nil
		}
		h.all.Go(func() {
			if s := p.Run(t.Context(), inv).Settlement; s.Verdict != model.VerdictCommit {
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
	tier.Slow(t)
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

// waitingOrInside reports whether every attempt has reached its call or waits for memory.
func waitingOrInside(plugins []*Plugin, attempts []*held) bool {
	for i, p := range plugins {
		if attempts[i].inside.Load() == 0 && !p.WaitingForMemory() {
			return false
		}
	}
	return true
}

func TestFirstInstancesAndGrowthWaitForRoom(t *testing.T) {
	t.Parallel()
	b := budgetFor(48 << 20)
	plugins := []*Plugin{budgeted(t, b), budgeted(t, b), budgeted(t, b), budgeted(t, b)}
	var attempts []*held
	for _, p := range plugins {
		attempts = append(attempts, hold(t, p, "ballast", 1))
	}
	redistest.Eventually(t, "all to run or wait", func() bool { return waitingOrInside(plugins, attempts) })
	if used := b.linear.Load(); used > b.limit {
		t.Errorf("instances have %d MiB of %d", used>>20, b.limit>>20)
	}
	for _, h := range attempts {
		close(h.proceed)
	}
	for _, h := range attempts {
		h.all.Wait()
	}
}

func TestWaitingToGrowUsesNoTime(t *testing.T) {
	t.Parallel()
	b := budgetFor(32 << 20)
	other, p := budgeted(t, b), budgeted(t, b)
	blocker := hold(t, other, "ballast", 1)
	blocker.await(t, 1)
	in := p.newInstance(nil)
	in.reset(calling("get", ""))
	in.begin(t.Context(), 0, 0)
	in.memory.count(pageSize)
	defer in.memory.Free()
	defer in.end()
	deadline, earlier := in.deadline, in.lazy.context()
	var growth sync.WaitGroup
	growth.Go(func() { in.awaitGrowth(24 << 20) })
	redistest.Eventually(t, "the growth to wait", func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return len(b.growing) == 1
	})
	blocker.finish()
	growth.Wait()
	before, _ := earlier.Deadline()
	after, _ := in.lazy.context().Deadline()
	if moved := in.deadline - deadline; moved <= 0 || after.Sub(before) != time.Duration(moved) {
		t.Errorf("the deadline moved by %d ns, and that of host calls by %v", moved, after.Sub(before))
	}
}

func TestTheYoungestYieldsWhenAllWaitToGrow(t *testing.T) {
	t.Parallel()
	b := budgetFor(32 << 20)
	p := budgeted(t, b)
	p.CloseIdle(0)
	var log strings.Builder
	p.logs = newLogSink(slog.New(slog.NewTextHandler(&log, nil)), "p")
	b.runtime -= b.code // leave all the room to instances
	older := &linear{footprint: &p.footprint}
	older.count(18 << 20)
	w := &memoryWaiter{plugin: p, memory: older}
	younger := make(chan host.Result)
	go func() { younger <- p.Run(t.Context(), calling("ballast", "https://api.test")) }()
	redistest.Eventually(t, "the younger to wait", func() bool { return p.WaitingForMemory() && p.footprint.instances.Load() == 2 })
	if granted, mustYield := b.grow(older, growth{linear: 34<<20 - older.counted}, w); granted || mustYield {
		t.Errorf("the older one: granted %v, must yield %v", granted, mustYield)
	}
	if res := <-younger; res.Settlement.Verdict != model.VerdictRelease || res.Fault != nil {
		t.Errorf("the younger one got %+v", res)
	}
	if !strings.Contains(log.String(), "released for lack of memory") {
		t.Errorf("the log is %q", &log)
	}
	if granted, _ := b.grow(older, growth{linear: 34<<20 - older.counted}, w); !granted {
		t.Error("the older one cannot grow alone")
	}
}

func TestATooSmallBudgetWarnsOnceAndStarvesNoPlugin(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	b := budgetFor(1)
	busy, rare := budgeted(t, b), budgeted(t, b)
	b.Log = slog.New(slog.NewTextHandler(&log, nil))
	busy.CloseIdle(0)
	burst := hold(t, busy, "get", 3)
	burst.await(t, 1)
	one := hold(t, rare, "get", 1)
	redistest.Eventually(t, "the rare plugin to queue", func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return len(b.firsts) == 1 && b.firsts[0].plugin == rare
	})
	burst.proceed <- struct{}{}
	one.await(t, 1)
	if ran := burst.inside.Load(); ran != 1 {
		t.Errorf("%d attempts of the busy plugin went first", ran)
	}
	one.finish()
	burst.finish()
	if got := log.String(); strings.Count(got, "host.memory_budget") != 1 || !strings.Contains(got, "needed=") {
		t.Errorf("the log is %q", got)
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
