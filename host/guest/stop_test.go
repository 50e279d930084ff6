package guest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/cputime"
)

// attemptOf runs one attempt of the plugin at a plain message with that body.
func attemptOf(t testing.TB, p *Plugin, body string) host.Result {
	t.Helper()
	return p.Run(t.Context(), invocation(plain(body)))
}

func wantCommit(t testing.TB, r host.Result) {
	t.Helper()
	if r.Settlement.Verdict != model.VerdictCommit {
		t.Fatalf("got verdict %d (%s: %s), want a commit", r.Settlement.Verdict, r.Settlement.FailReason, r.Settlement.FailText)
	}
}

func wantRollback(t testing.TB, r host.Result, reason, text string) {
	t.Helper()
	s := r.Settlement
	if s.Verdict != model.VerdictRollback || s.FailReason != reason || !strings.Contains(s.FailText, text) {
		t.Fatalf("got verdict %d, %q, %q; want a rollback with %q, %q", s.Verdict, s.FailReason, s.FailText, reason, text)
	}
	if len(s.Effects) != 0 {
		t.Fatalf("a rollback carries %d effects", len(s.Effects))
	}
}

// soon is how much CPU time a guest may use beyond its deadline before a test fails: generous, for the race detector.
// BenchmarkStops measures how exact the deadlines are.
const soon = time.Second

// TestDeadlineEvasion (G11): nothing outlives its deadline of 200 ms, and the next message is handled
// at once (wasm-deadline-evasion).
func TestDeadlineEvasion(t *testing.T) {
	limits := Limits{Time: 200 * time.Millisecond, HostCalls: 1 << 40}
	trouble := load(t, wat(t, "trouble"), Options{Limits: limits})
	tree := load(t, wat(t, "tree"), Options{Limits: limits})
	for _, c := range []struct {
		name   string
		plugin *Plugin
		body   string
		reason string
	}{
		{"A endless loop", trouble, "l", model.ReasonDeadlineExceeded},
		{"B call tree without a loop", tree, "", model.ReasonDeadlineExceeded},
		{"C endless recursion", trouble, "r", model.ReasonStackOverflow},
		{"host calls for ever", trouble, "h", model.ReasonDeadlineExceeded},
		{"names of 60 MiB for ever", trouble, "n", model.ReasonDeadlineExceeded},
		{"1,024 vectors for ever", trouble, "v", model.ReasonDeadlineExceeded},
		{"random bytes for ever", trouble, "z", model.ReasonDeadlineExceeded},
	} {
		t.Run(c.name, func(t *testing.T) {
			var r host.Result
			took := cputime.Of(t, func() { r = attemptOf(t, c.plugin, c.body) })
			reason := c.reason
			if reason == model.ReasonStackOverflow && r.Settlement.FailReason == model.ReasonDeadlineExceeded {
				reason = model.ReasonDeadlineExceeded // the deadline came before the end of the stack
			}
			wantRollback(t, r, reason, "")
			if took > soon {
				t.Errorf("it ran for %v", took)
			}
			if took := cputime.Of(t, func() { wantCommit(t, attemptOf(t, trouble, "b")) }); took > soon {
				t.Errorf("the message after it took %v", took)
			}
		})
	}
	t.Run("D host function that waits 1.5 s", func(t *testing.T) {
		onFakeClock(t, func(t *testing.T) {
			sleeper := load(t, wat(t, "trouble"), Options{Limits: limits}) // time advances only if its channels belong to the bubble
			r := attemptOf(t, sleeper, "s")
			wantRollback(t, r, model.ReasonDeadlineExceeded, "")
			if r.Elapsed > soon {
				t.Errorf("it ran for %v of fake time", r.Elapsed)
			}
			wantCommit(t, attemptOf(t, sleeper, "b"))
		})
	})
}

// TestBlockingBrokerIsCut: a broker that does not answer is left at the guest's deadline.
func TestBlockingBrokerIsCut(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{Limits: Limits{Time: 100 * time.Millisecond}})
	inv := invocation(plain("e"))
	inv.Effects = effects{check: func(ctx context.Context, _ *model.Effect) error {
		<-ctx.Done()
		return ctx.Err()
	}}
	var r host.Result
	onFakeClock(t, func(t *testing.T) { r = p.Run(t.Context(), inv) })
	wantRollback(t, r, model.ReasonDeadlineExceeded, "100ms")
	if r.Elapsed > soon {
		t.Errorf("it ran for %v of fake time", r.Elapsed)
	}
}

// TestLimits: each limit is a rollback that names it.
func TestLimits(t *testing.T) {
	for _, c := range []struct {
		body   string
		limits Limits
		reason string
		text   string
	}{
		{"l", Limits{Fuel: 1_000_000}, model.ReasonFuelExhausted, "1000000 work units"},
		{"l", Limits{Time: 20 * time.Millisecond}, model.ReasonDeadlineExceeded, "20ms"},
		{"e", Limits{}, model.ReasonEffectLimit, "at most 1000 effects"},
		{"e", Limits{Effects: 3}, model.ReasonEffectLimit, "at most 3 effects"},
		{"E", Limits{}, model.ReasonEffectLimit, "4194304 bytes"},
		{"E", Limits{EffectBytes: 1024}, model.ReasonEffectLimit, "set limits: {effect_bytes: 128KiB} for the plugin in the config file, or ask the operator"},
		{"h", Limits{HostCalls: 100_000}, model.ReasonHostCallLimit, "at most 100000 host calls may be made; set limits: {host_calls: 1000000}"},
		{"g", Limits{}, model.ReasonMemoryLimit, "limit of 512 MiB: unreachable; it asked for 513 MiB, so set limits: {memory: 1GiB}"},
		{"r", Limits{}, model.ReasonStackOverflow, "stack overflow"},
		{"u", Limits{}, model.ReasonTrap, "unreachable"},
		{"9", Limits{}, model.ReasonHandlerError, "the handler returned 9"},
		{"3", Limits{}, model.ReasonHandlerError, "exit code 3"},
	} {
		t.Run(fmt.Sprintf("%s %+v", c.body, c.limits), func(t *testing.T) {
			p := load(t, wat(t, "trouble"), Options{Limits: c.limits})
			wantRollback(t, attemptOf(t, p, c.body), c.reason, c.text)
			wantCommit(t, attemptOf(t, p, "b"))
		})
	}
}

// TestFuelIsExact: the fuel of an attempt is known, and a limit of exactly that much lets it pass.
func TestFuelIsExact(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	used := attemptOf(t, p, "b").Fuel
	if used == 0 {
		t.Fatal("no fuel was counted")
	}
	wantCommit(t, attemptOf(t, load(t, wat(t, "trouble"), Options{Limits: Limits{Fuel: used}}), "b"))
	less := load(t, wat(t, "trouble"), Options{Limits: Limits{Fuel: used - 1}})
	wantRollback(t, attemptOf(t, less, "b"), model.ReasonFuelExhausted, "")
}

// TestRefusedGrowthMayBeSurvived: only a trap after it is a rollback.
func TestRefusedGrowthMayBeSurvived(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{Limits: Limits{Memory: 8 << 20}})
	wantCommit(t, attemptOf(t, p, "G"))
	wantRollback(t, attemptOf(t, p, "u"), model.ReasonTrap, "")
	wantRollback(t, attemptOf(t, p, "g"), model.ReasonMemoryLimit, "limit of 8 MiB")
}

// TestShutdownReleases: an attempt whose context ends is given back uncounted, at once.
func TestShutdownReleases(t *testing.T) {
	run := func(t *testing.T, body string) {
		p := load(t, wat(t, "trouble"), Options{Limits: Limits{Time: time.Minute}})
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(20*time.Millisecond, cancel)
		start := time.Now()
		var r host.Result
		took := cputime.Of(t, func() { r = p.Run(ctx, invocation(plain(body))) })
		if body == "s" {
			took = time.Since(start) // on the fake clock
		}
		if r.Settlement.Verdict != model.VerdictRelease || took > soon {
			t.Errorf("%s: got %+v after %v", body, r.Settlement, took)
		}
		if r := p.Run(ctx, invocation(plain("b"))); r.Settlement.Verdict != model.VerdictRelease {
			t.Errorf("an attempt began after the end: %+v", r.Settlement)
		}
		wantCommit(t, attemptOf(t, p, "b"))
	}
	run(t, "l")
	onFakeClock(t, func(t *testing.T) { run(t, "s") })
}

// TestVerdicts: what a handler answers, and what it said before.
func TestVerdicts(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	r := attemptOf(t, p, "d")
	if s := r.Settlement; s.Verdict != model.VerdictDeadLetter || s.Reason != "TooBad" || s.Description != "TooBadReason" {
		t.Errorf("dead letter: %+v", s)
	}
	r = attemptOf(t, p, "a")
	if s := r.Settlement; s.Verdict != model.VerdictRollback || s.Pause != 1500*time.Millisecond {
		t.Errorf("retry_after: %+v", s)
	}
	r = attemptOf(t, p, "9")
	if s := r.Settlement; s.Pause >= 0 {
		t.Errorf("no pause was asked for: %+v", s)
	}
	wantRollback(t, attemptOf(t, p, "c"), model.ReasonHandlerError, "the handler returned 1")
}

// TestRefusalIsTheErrorText: a handler that says nothing leaves the broker's words as its error.
func TestRefusalIsTheErrorText(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	m := plain("c")
	m.Conversation, m.Group = newHandle, "g1"
	inv := invocation(m)
	inv.Effects = effects{check: func(_ context.Context, e *model.Effect) error {
		if e.Kind != model.EffectEnd || e.Conversation != newHandle {
			t.Errorf("staged %+v", e)
		}
		return broker.ErrConversationState
	}}
	wantRollback(t, p.Run(t.Context(), inv), model.ReasonHandlerError, "8427")
}
