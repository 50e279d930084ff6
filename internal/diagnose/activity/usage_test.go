package activity

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func (s *memoryStore) AddUsage(ctx context.Context, _ string, number int64, batch []model.PluginUsage) error {
	if err := s.check(ctx); err != nil || len(batch) > pluginsPerBatch {
		return errors.Join(err, errors.New("it was not added"))
	}
	for _, u := range batch {
		if sum := &s.usage; number > s.lastBatch {
			sum.Attempts, sum.Failed, sum.Messages = sum.Attempts+u.Attempts, sum.Failed+u.Failed, sum.Messages+u.Messages
			sum.HandlerTime, sum.Fuel, sum.HTTPCalls = sum.HandlerTime+u.HandlerTime, sum.Fuel+u.Fuel, sum.HTTPCalls+u.HTTPCalls
		}
	}
	s.lastBatch = number
	if s.losesReply.Load() {
		return errors.New("the reply was lost")
	}
	return nil
}

// wantUsage waits for less than the 2 s that a killed host may lose.
func (s *memoryStore) wantUsage(t *testing.T, want model.PluginUsage) {
	t.Helper()
	time.Sleep(1500 * time.Millisecond)
	synctest.Wait()
	if s.usage != want {
		t.Errorf("got %+v, want %+v", s.usage, want)
	}
}

func TestUsageCountsWhatRanAndWhatWasCommitted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, p := start(t)
		inv, res := invocation("v", 1), ended(model.VerdictCommit, time.Second)
		res.Fuel, res.Calls, res.Settlement.Unit = 7, []model.HTTPCall{{}, {ErrorType: circuitOpen}}, inv.Unit
		p.Ended(inv, res) // and then it loses its lock
		p.Ended(inv, res)
		p.Refused(inv, res, errors.New("rejected"))
		p.Ended(inv, ended(model.VerdictRollback, time.Second))
		p.Ended(inv, ended(model.VerdictRelease, time.Second))
		p.Ended(inv, ended(model.VerdictCommit, 0)) // a database had its receipt
		want := model.PluginUsage{Attempts: 3, Failed: 2, HandlerTime: 3 * time.Second, Fuel: 14, HTTPCalls: 2}
		s.wantUsage(t, want)

		p.(host.CommitListener).Committed(&model.Settlement{
			Verdict: model.VerdictCommit, Unit: &model.Unit{Messages: make([]broker.Message, 5)},
			Effects: []model.Effect{{Kind: model.EffectRetry}, {Kind: model.EffectDeadLetter, Index: 1}, {Kind: model.EffectDefer, Index: 2}, {Kind: model.EffectSendTo}},
		})
		want.Messages = 2
		s.wantUsage(t, want)
	})
}

func TestUsageOutlastsAnOutageAndIsNotCountedTwice(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, p := start(t)
		attempt := func(p host.Recorder) { p.Ended(invocation("v", 1), ended(model.VerdictCommit, 1)) }
		s.losesReply.Store(true)
		for range 3 {
			attempt(p)
			s.wantUsage(t, model.PluginUsage{Attempts: 1, HandlerTime: 1})
		}
		for range 1000 { // each load of a plugin has a recorder of its own
			attempt(p.(*plugin).recorder.Plugin("p", "q"))
		}
		s.losesReply.Store(false)
		s.wantUsage(t, model.PluginUsage{Attempts: 1003, HandlerTime: 1003})
	})
}

// BenchmarkUsage is what usage adds to a plain message that commits.
func BenchmarkUsage(b *testing.B) {
	p, res := new(Recorder).newPlugin("p", "q"), ended(model.VerdictCommit, time.Microsecond)
	res.Settlement.Unit = invocation("v", 1).Unit
	for b.Loop() {
		p.usage.addAttempt(res, false)
		p.Committed(&res.Settlement)
	}
}
