package host

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

func TestObservedAttempts(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		e.define(broker.DefaultQueue("retries", true)) // at once
		o := &spyObserver{}
		f := &fakeRunner{}
		f.handle = func(_ context.Context, inv *Invocation) model.Settlement {
			if inv.Traceparent() != fmt.Sprint("tp-", inv.Attempt) {
				t.Errorf("traceparent: got %q", inv.Traceparent())
			}
			if f.runs.Load() == 1 {
				return model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonTrap}
			}
			return model.Settlement{}
		}
		r := e.start(func(c *Config) {
			one(PluginConfig{Queue: "retries", Runner: f})(c)
			c.Observer = o
		})
		e.send("retries", "", 1)
		e.committed(1, "retries", r)
		r.halt()
		want := []string{"attempt 1", "ran", "settled 1", "attempt 2", "ran", "settled 0"}
		if got := o.all(); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestRunnerIsSwitchedBetweenAttempts(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		old, next := newGate(), &fakeRunner{}
		r := e.start(one(PluginConfig{Runner: old, MaxReaders: 1}))
		e.send("q", "", 2)
		old.untilRunning(t, 1)
		got, err := r.host.SetRunner("q", next)
		if err != nil || got != Runner(old) {
			t.Fatalf("SetRunner: got %v, %v; want the old runner", got, err)
		}
		old.let(1)
		e.committed(2, "q", r)
		if o, n := old.runs.Load(), next.runs.Load(); o != 1 || n != 1 {
			t.Errorf("runs of old and new: got %d and %d, want 1 and 1", o, n)
		}
	})
}

// TestSingleDeadLettersAreLogged: a unit that commits and dead-letters one of its messages says which, and why.
func TestSingleDeadLettersAreLogged(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		r := e.start(one(PluginConfig{Runner: &fakeRunner{handle: func(context.Context, *Invocation) model.Settlement {
			return model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter, Reason: "NoRepository", Text: "it is gone"}}}
		}}}))
		e.send("q", "", 1)
		redistest.Eventually(t, "the dead letter", func() bool { return r.info("q").Settled[model.DeadLettered] == 1 })
		r.halt()
		if n := r.log.count("reason=NoRepository description=\"it is gone\""); n != 1 {
			t.Errorf("%d lines say so:\n%s", n, r.log.buf.String())
		}
	})
}

func TestAnEndThatTheHandlerLeftIsDone(t *testing.T) {
	b := newFakeBroker("q")
	h, err := New(Config{Readers: b, Waker: b, Plugins: []PluginConfig{{Name: "p", Queue: "q", Runner: &fakeRunner{}}}})
	if err != nil {
		t.Fatal(err)
	}
	run := h.monitors["q"].attempts.of(&fakeReader{}, 1, nil)
	for _, on := range []bool{true, false} {
		u := &model.Unit{AutoEnd: on, Messages: []broker.Message{{Kind: broker.KindEndDialog, Conversation: "c"}}}
		got := run(t.Context(), 0, u).settlement.Effects
		if on != (len(got) == 1 && got[0].Kind == model.EffectEnd && got[0].Conversation == "c") {
			t.Errorf("auto end %v: got effects %v", on, got)
		}
	}
}

func TestUnobservedAttemptsAllocateNothing(t *testing.T) {
	b := newFakeBroker("q")
	h, err := New(Config{Readers: b, Waker: b, Plugins: []PluginConfig{{Name: "p", Queue: "q", Runner: &fakeRunner{}}}})
	if err != nil {
		t.Fatal(err)
	}
	run := h.monitors["q"].attempts.of(&fakeReader{}, 1, nil)
	u := &model.Unit{Messages: make([]broker.Message, 1)}
	ctx := context.Background()
	if got := testing.AllocsPerRun(100, func() { run(ctx, 0, u) }); got != 0 {
		t.Errorf("allocations of an attempt without observer: got %v, want 0", got)
	}
}

// spyObserver records what it is told.
type spyObserver struct {
	mu     sync.Mutex // guards events
	events []string
}

func (o *spyObserver) say(format string, args ...any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.events = append(o.events, fmt.Sprintf(format, args...))
}

func (o *spyObserver) all() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.events)
}

func (o *spyObserver) Attempt(a *Attempt) AttemptSpan {
	o.say("attempt %d", a.Number)
	return &spySpan{o: o, tp: fmt.Sprint("tp-", a.Number)}
}
func (o *spyObserver) Died(d *model.DeadAttempt)        { o.say("died %s", d.Message.MessageID) }
func (o *spyObserver) LeaseLost(_, _ string, units int) { o.say("lease lost %d", units) }

type spySpan struct {
	o  *spyObserver
	tp string
}

func (s *spySpan) Traceparent() string { return s.tp }
func (s *spySpan) Ran(*Result)         { s.o.say("ran") }
func (s *spySpan) Settled(e Settled)   { s.o.say("settled %d", e.Consequence) }

// reportsTelemetry is a plugin whose attempts report each of these in turn.
type reportsTelemetry struct {
	*fakeRunner
	reports []GuestTelemetry
}

func (r reportsTelemetry) Run(ctx context.Context, inv *Invocation) Result {
	res := r.fakeRunner.Run(ctx, inv)
	res.Telemetry = &r.reports[r.runs.Load()-1]
	return res
}

func TestTelemetrySaysWhetherItsVersionIsStable(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		f := &fakeRunner{}
		reports := []GuestTelemetry{{Digest: f.Digest()}, {Digest: "canary"}}
		r := e.start(func(c *Config) {
			one(PluginConfig{Runner: reportsTelemetry{f, reports}, MaxReaders: 1})(c)
			c.Observer = &spyObserver{}
		})
		e.send("q", "", 2)
		e.committed(2, "q", r)
		if r.halt(); !reports[0].Stable || reports[1].Stable {
			t.Errorf("got %+v", reports)
		}
	})
}
