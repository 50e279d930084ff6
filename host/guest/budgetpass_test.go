package guest

import (
	"context"
	"log/slog"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// holding returns a running instance of a new plugin with that much memory.
func holding(t *testing.T, b *Budget, name string, bytes int) *instance {
	in := newProxy(t, Options{Name: name, Budget: b}, dialogInvocation()).in
	in.parent = t.Context()
	in.hold(bytes)
	return in
}

func TestWhatFitsPassesAWaiterWithoutStarvingIt(t *testing.T) {
	t.Parallel()
	b := budgetFor(180 << 20)
	sleeper, hungry, medium := holding(t, b, "sleeper", 100<<20), holding(t, b, "hungry", 0), holding(t, b, "medium", 30<<20)
	small := load(t, wat(t, "empty"), Options{Budget: b})
	w, more := &memoryWaiter{plugin: hungry.plugin, memory: &hungry.memory}, growth{buffers: 170 << 20}
	b.beginWait(w)
	check := func(when string, wantGrowth, wantMedium bool) {
		t.Helper()
		grows, _ := b.grow(&hungry.memory, more, w)
		started, passes := b.reserve(medium.plugin, nil)
		if passes {
			started()
		}
		if grows != wantGrowth || passes != wantMedium {
			t.Fatalf("%s: the waiter grows: %v; the medium plugin starts: %v", when, grows, passes)
		}
		small.CloseIdle(0)
		if small.MakeSpare(t.Context()); small.Idle() != 1 || b.sheds(small, small.held()) {
			t.Fatalf("%s: the small plugin has no instance, or cannot keep it", when)
		}
	}
	check("beside the sleeper", false, true)
	if got := hungry.plugin.Inspect().MemoryHolders; !strings.Contains(got, "plugin sleeper holds 100 MiB, plugin medium holds 30 MiB") {
		t.Errorf("the holders are %q", got)
	}
	sleeper.close()
	check("once only the medium plugin is in the way", false, false)
	medium.close()
	check("at last", true, true)
}

func TestSmallPluginsAndAnAttemptThatFillsTheBudgetRunTogether(t *testing.T) {
	t.Parallel()
	b := budgetFor(200 << 20)
	small, hungry := holding(t, b, "small", 2<<20), holding(t, b, "hungry", 0)
	if granted, _ := b.grow(&hungry.memory, growth{buffers: b.percent(shedPercent)}, nil); !granted {
		t.Error("the hungry attempt waits for the small plugin")
	}
	if granted, _ := b.grow(&small.memory, growth{buffers: 2 << 20}, nil); !granted {
		t.Error("the small plugin cannot grow")
	}
	if granted, _ := b.grow(&small.memory, growth{buffers: b.percent(reservePercent)}, nil); granted {
		t.Error("the small plugin grows beyond the reserve")
	}
}

func TestHostFunctionsCountWhatTheyKeep(t *testing.T) {
	t.Parallel()
	const piece, pieces = 50_000, 60
	repeat := func(name string, args ...uint64) func(*proxy) {
		return func(p *proxy) {
			for range pieces {
				p.call(name, args...)
			}
		}
	}
	for name, keep := range map[string]func(*proxy){
		"effects":    repeat("state_put", 0, 1, 0, piece),
		"properties": repeat("send_property", 0, 1, 0, 0, piece),
		"log":        repeat("log", 0, 0, piece),
		"stack": func(p *proxy) {
			p.in.calls = reflect.ValueOf(make([]byte, piece*pieces/2))
			checkpoint(&p.in.call, nil, nil)
		},
		"gunzip": func(p *proxy) {
			text := strings.Repeat("01234", piece/5)
			p.call("compute_run", p.computeArgs("compress", text, "format", "gzip")...)
			p.call("compute_run", p.computeArgs("decompress", strings.Repeat(p.computed(), pieces), "format", "gzip")...)
			if string(p.in.computed.data) != strings.Repeat(text, pieces) {
				t.Error("the result has changed")
			}
		},
	} {
		p := newProxy(t, Options{Budget: budgetFor(100 << 20), Limits: Limits{Output: 4 << 20}}, dialogInvocation())
		p.wipe()
		keep(p)
		p.in.endBusy() // frees its processor for the next
		if held := p.in.memory.buffers.Load(); held < piece*pieces-smallBuffer || held > piece*pieces+slabSize {
			t.Errorf("%s: %d bytes are counted of %d", name, held, piece*pieces)
		}
		if p.in.freeBuffers(); p.in.memory.buffers.Load() != 0 {
			t.Errorf("%s stays counted", name)
		}
	}
}

func TestATimeoutDuringAWaitForMemoryIsUncountedAndLogged(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	b := budgetFor(100 << 20)
	p := load(t, goGuest(t, "testdata/caller"), Options{Budget: b, Log: slog.New(slog.NewTextHandler(&log, nil))})
	p.MakeSpare(t.Context()) // only the first plugin of a module keeps an instance from its load
	in := p.take(nil)
	defer in.close()
	blocker := holding(t, b, "blocker", 0)
	blocker.memory.countBuffers(100 << 20)
	var res host.Result
	var attempt sync.WaitGroup
	attempt.Go(func() { in.run(context.Background(), calling("impatient", ""), &res) })
	redistest.Eventually(t, "the attempt to wait", p.WaitingForMemory)
	<-time.After(time.Second) // past the handler's timeout
	blocker.close()
	attempt.Wait()
	if res.Settlement.Verdict != model.VerdictRelease || !strings.Contains(log.String(), "released for lack of memory") {
		t.Errorf("got %+v, and the log has %q", res.Settlement, &log)
	}
	for i := 2; i <= maxExcuses+1; i++ {
		if granted := p.footprint.excuses.grant(calling("impatient", "")); granted != (i <= maxExcuses) {
			t.Errorf("failure %d is excused: %v", i, granted)
		}
	}
}

func TestMemoriesAreRecycledWhileTheBudgetHasRoom(t *testing.T) {
	t.Parallel()
	b := budgetFor(100 << 20)
	p := load(t, proxyModule(), Options{Budget: b, Instances: PerAttempt})
	for range 3 {
		if wantCommit(t, p.Run(t.Context(), dialogInvocation())); b.recycled.Load() != pageSize {
			t.Fatalf("%d bytes are recycled", b.recycled.Load())
		}
	}
	holding(t, b, "hungry", 110<<20)
	if wantCommit(t, p.Run(t.Context(), dialogInvocation())); b.recycled.Load() != 0 {
		t.Errorf("%d bytes are recycled in a full budget", b.recycled.Load())
	}
}

func TestADefaultBudgetLowersNoLimit(t *testing.T) {
	t.Parallel()
	b := NewBudget(MinBudget)
	b.IsDefault = true
	if got := load(t, wat(t, "empty"), Options{Budget: b}).Info().Limits; got != DefaultLimits {
		t.Errorf("got %+v", got)
	}
}

func TestOnlyTheFirstWaitForADefaultBudgetAsksForALimit(t *testing.T) {
	t.Parallel()
	for isDefault, want := range map[bool]int{true: 1, false: 0} {
		var log strings.Builder
		b := budgetFor(180 << 20)
		b.IsDefault, b.Log = isDefault, slog.New(slog.NewTextHandler(&log, nil))
		hungry := holding(t, b, "hungry", 0)
		for range 2 {
			w := &memoryWaiter{plugin: hungry.plugin, memory: &hungry.memory}
			b.beginWait(w)
			b.endWait(w)
			if got := strings.Count(log.String(), "set host.memory_budget or a container limit"); got != want {
				t.Errorf("default %v: %d warnings, want %d: %s", isDefault, got, want, &log)
			}
		}
	}
}
