package guest

import (
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// The module trouble sets a global at the body ?, and rolls back at the body b if that is set.
func TestAnInstanceNeverGetsAMessageAgainWithoutItsCommit(t *testing.T) {
	for name, c := range map[string]struct {
		settle   func(*host.Result)
		next     func(*broker.Message)
		isReused bool
	}{
		"committed":                {func(r *host.Result) { r.OnCommit.Committed(&r.Settlement) }, func(*broker.Message) {}, true},
		"rejected or lost":         {func(*host.Result) {}, func(*broker.Message) {}, false},
		"resubmitted":              {func(*host.Result) {}, func(m *broker.Message) { m.SequenceNumber, m.ResubmitCount = 99, 1 }, false},
		"another message, same id": {func(*host.Result) {}, func(m *broker.Message) { m.SequenceNumber = 99 }, true},
		"retried singly": {func(r *host.Result) {
			r.Settlement.Effects = []model.Effect{{Kind: model.EffectRetry}}
			r.OnCommit.Committed(&r.Settlement)
		}, func(*broker.Message) {}, false},
	} {
		p := load(t, wat(t, "trouble"), Options{})
		first := invocation(plain("?"))
		first.ReportsCommits = true
		result := p.Run(t.Context(), first)
		c.settle(&result)
		again := plain("b")
		c.next(&again)
		if isReused := p.Run(t.Context(), invocation(again)).Settlement.Verdict == model.VerdictRollback; isReused != c.isReused {
			t.Errorf("%s: the instance was used again: %v", name, isReused)
		}
	}
}

func TestAnOutageCostsOneStartForEachRound(t *testing.T) {
	p := load(t, wat(t, "trouble"), Options{})
	const rounds = 5
	for range rounds {
		for number := range int64(200) {
			inv := invocation(plain("?"))
			inv.ReportsCommits, inv.Unit.Messages[0].SequenceNumber = true, number
			p.Run(t.Context(), inv)
		}
	}
	if starts := p.startCost.replaced.Load(); starts != rounds-1 || p.Idle() > maxPassedOver+1 {
		t.Errorf("%d instances were replaced in %d rounds, and %d are idle", starts, rounds, p.Idle())
	}
}

func TestAnInstanceNeverGetsItsDeadLetterBackAsANewMessage(t *testing.T) {
	for _, settlement := range []model.Settlement{
		{Verdict: model.VerdictDeadLetter},
		{Verdict: model.VerdictCommit, Effects: []model.Effect{{Kind: model.EffectDeadLetter}}},
	} {
		var ran uncommitted
		unit := invocation(plain("a")).Unit
		ran.add(unit)
		ran.addDeadLetters(unit, &settlement)
		unit.Messages[0].SequenceNumber++
		if !ran.hasAnyOf(unit) {
			t.Errorf("it is not recognised after %+v", settlement)
		}
	}
}

func TestMessagesThatShareASlotAreEachRemembered(t *testing.T) {
	var ran uncommitted
	units := make([]*model.Unit, 3)
	for i := range units {
		units[i] = &model.Unit{Messages: []broker.Message{{SequenceNumber: int64(1 + i*recentSlots)}}}
		ran.add(units[i])
	}
	ran.Committed(&model.Settlement{Unit: units[1]})
	for i, want := range []bool{true, false, true} {
		if got := ran.hasAnyOf(units[i]); got != want {
			t.Errorf("message %d is remembered: %v", i, got)
		}
	}
}
