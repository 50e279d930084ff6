package host

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

type isolatedRunner struct {
	*fakeRunner
	isolated bool
}

func (r isolatedRunner) Inspect() Inspection { return Inspection{IsIsolated: r.isolated} }

// Each message carries its position in its session. The handler keeps the next position in the session's state and forwards the message; some
// messages fail once.
func TestRunsKeepTheOrderAndStateOfSessions(t *testing.T) {
	const sessions, messages = 4, 600
	for _, isolated := range []bool{true, false} {
		t.Run(fmt.Sprint("isolated=", isolated), func(t *testing.T) {
			onEachBroker(t, func(t *testing.T, e *env) {
				messages := messages
				if !isolated {
					messages /= 10
				}
				random, next := rand.New(rand.NewPCG(1, 2)), map[string]int{}
				var all []broker.Outgoing
				for range messages {
					session := strconv.Itoa(random.IntN(sessions))
					all = append(all, broker.Outgoing{SessionID: session, Body: []byte(strconv.Itoa(next[session]))})
					next[session]++
				}
				if _, err := e.Send(t.Context(), "q", all...); err != nil {
					t.Fatal(err)
				}
				var runs atomic.Int64
				runner := &fakeRunner{handle: func(_ context.Context, inv *Invocation) model.Settlement {
					m := &inv.Unit.Messages[0]
					position, _ := strconv.Atoi(string(m.Body))
					if stored, _ := strconv.Atoi(string(inv.Unit.State["next"])); stored != position {
						t.Errorf("message %d of session %s saw the state %d", position, m.SessionID, stored)
					}
					if len(inv.Unit.Following) > 0 {
						runs.Add(1)
					}
					if position%40 == 39 && inv.Attempt == 1 {
						return model.Settlement{Verdict: model.VerdictRollback}
					}
					return model.Settlement{Effects: []model.Effect{
						{Kind: model.EffectPutState, Key: "next", Value: []byte(strconv.Itoa(position + 1))},
						{Kind: model.EffectSendTo, Queue: "other", Message: broker.Outgoing{SessionID: m.SessionID, Body: m.Body}},
					}}
				}}
				h := e.start(func(c *Config) {
					c.Plugins = []PluginConfig{{Name: "p", Queue: "q", Runner: isolatedRunner{runner, isolated}, MaxReaders: 16}}
				})
				e.committed(int64(messages), "q", h)
				if got := runs.Load(); (got > 0) != isolated {
					t.Errorf("%d runs", got)
				}
				failures := 0
				for _, n := range next {
					failures += n / 40
				}
				if got := runner.runs.Load(); got != int64(messages+failures) {
					t.Errorf("%d attempts, want %d and %d retries", got, messages, failures)
				}
				rows, err := e.Peek(t.Context(), "other", 0, messages)
				if err != nil || len(rows) != messages {
					t.Fatalf("%d messages were forwarded: %v", len(rows), err)
				}
				clear(next)
				for i := range rows {
					if m := &rows[i]; string(m.Body) != strconv.Itoa(next[m.SessionID]) {
						t.Fatalf("session %s forwarded %s at position %d", m.SessionID, m.Body, next[m.SessionID])
					}
					next[rows[i].SessionID]++
				}
			})
		})
	}
}

func TestRunsShrinkAfterAnAttemptThatEndsThem(t *testing.T) {
	p := fastPace(isolatedRunner{&fakeRunner{}, true})
	for range 100 {
		p.streak.add(continuesRun(&model.Settlement{Effects: []model.Effect{{Kind: model.EffectSendTo}}}))
	}
	if got := p.runLength(); got != windowMax {
		t.Errorf("runs of %d after 100 commits, want %d", got, windowMax)
	}
	p.streak.add(continuesRun(&model.Settlement{Effects: []model.Effect{{Kind: model.EffectBegin}}}))
	if got := p.runLength(); got != 1 {
		t.Errorf("runs of %d after a commit that began a dialog, want 1", got)
	}
}
