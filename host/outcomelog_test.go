package host

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
)

// deadLetters is a handler that dead-letters each message for the reason that its number gives.
func deadLetters(reason func(n int64) string) func(context.Context, *Invocation) model.Settlement {
	return func(_ context.Context, inv *Invocation) model.Settlement {
		return model.Settlement{Verdict: model.VerdictDeadLetter, Reason: reason(inv.Unit.Messages[0].SequenceNumber), Description: "detail"}
	}
}

// TestManyDeadLettersLogLittle: the first is logged at once, and how many followed every 10 s and at the end; no count is lost.
func TestManyDeadLettersLogLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, one(PluginConfig{Runner: &fakeRunner{handle: deadLetters(func(int64) string { return "Bad" })}}))
		const text = `msg="messages were dead-lettered"`
		lines := func(detailed, all int) {
			t.Helper()
			if d, a := r.log.count("description=detail"), r.log.count(text); d != detailed || a != all {
				t.Errorf("%v: %d lines, %d of them with details; want %d and %d", time.Now(), a, d, all, detailed)
			}
		}
		b.send("q", "", 1000)
		r.until(5*time.Second, "all are settled", func() bool { return r.info("q").Settled[model.DeadLettered] == 1000 })
		lines(1, 1)
		time.Sleep(outcomeInterval * 3 / 2) // halfway between two summaries, so that nothing below races with one
		lines(1, 2)
		if r.log.count("queue=q plugin=p reason=Bad more=999") != 1 {
			t.Error("the summary does not tell of 999 more")
		}
		time.Sleep(2 * outcomeInterval)
		b.send("q", "", 8)
		r.until(5*time.Second, "all are settled", func() bool { return r.info("q").Settled[model.DeadLettered] == 1008 })
		lines(2, 3)
		r.halt()
		lines(2, 4)
		if r.log.count("reason=Bad more=7") != 1 {
			t.Error("the last summary does not tell of 7 more")
		}
	})
}

// TestInventedReasonsLogLittle: a plugin with a reason of its own for each message is cut short too, and takes no line from another.
func TestInventedReasonsLogLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q", "other")
		r := start(t, b, func(c *Config) {
			for _, q := range []string{"q", "other"} {
				f := &fakeRunner{handle: deadLetters(func(n int64) string { return fmt.Sprint(q, n) })}
				c.Plugins = append(c.Plugins, PluginConfig{Name: q, Queue: q, Runner: f})
			}
		})
		b.send("q", "", 1000)
		r.until(5*time.Second, "all are settled", func() bool { return r.info("q").Settled[model.DeadLettered] == 1000 })
		b.send("other", "", 1)
		r.until(5*time.Second, "the other is settled", func() bool { return r.info("other").Settled[model.DeadLettered] == 1 })
		r.halt()
		if n := r.log.count("description=detail"); n != maxReasons+2 {
			t.Errorf("%d lines with details, want those of %d reasons, of what came beyond them and of the other plugin", n, maxReasons)
		}
		if want := fmt.Sprintf("reason=other more=%d", 1000-maxReasons-1); r.log.count(want) != 1 {
			t.Errorf("no line has %s", want)
		}
	})
}

// TestManySingleDeadLettersLogLittle: it is the same for single messages that a unit dead-letters while it commits.
func TestManySingleDeadLettersLogLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, one(PluginConfig{Runner: &fakeRunner{handle: func(context.Context, *Invocation) model.Settlement {
			return model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter, Reason: "Bad", Text: "detail"}}}
		}}}))
		b.send("q", "", 1000)
		r.until(5*time.Second, "all are done", func() bool { return len(b.done("q")) == 1000 })
		r.halt()
		if r.log.count("description=detail") != 1 || r.log.count("reason=Bad more=999") != 1 {
			t.Errorf("%d lines with details and %d in all, want one and a summary of 999 more", r.log.count("description=detail"), r.log.count(singleText))
		}
	})
}

type fixedTrace string

func (f fixedTrace) Traceparent() string { return string(f) }

func TestALoggedFailureNamesItsTrace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const trace = "4bf92f3577b34da6a3ce929d0e0e4736"
		b, reject := newFakeBroker("q"), deadLetters(func(int64) string { return "Bad" })
		r := start(t, b, one(PluginConfig{Runner: &fakeRunner{handle: func(ctx context.Context, inv *Invocation) model.Settlement {
			inv.Trace = fixedTrace("00-" + trace + "-00f067aa0ba902b7-01")
			return reject(ctx, inv)
		}}}))
		b.send("q", "", 1)
		r.until(5*time.Second, "it is logged with its trace", func() bool { return r.log.count("description=detail trace_id="+trace) == 1 })
	})
}
