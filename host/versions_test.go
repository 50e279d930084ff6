package host

import (
	"context"
	"testing"

	"parley/broker"
)

func TestARejectedCommitCountsAgainstEitherVersion(t *testing.T) {
	t.Parallel()
	var stable broker.Tally
	canary := &capableRunner{}
	p := &plugin{versions: canary, trial: &JobTrial{Count: func(_ string, change broker.Tally, _ int64) { stable = stable.Plus(change) }}}
	unit := func(deliveries int) *broker.Unit {
		return &broker.Unit{Messages: []broker.Message{{DeliveryCount: deliveries}}}
	}
	for _, s := range []broker.Settlement{
		{Unit: unit(0)},
		{Unit: unit(0), Trial: true},
		{Unit: unit(1)},
		{Unit: unit(0), Trial: true, Effects: []broker.Effect{{Kind: broker.EffectEnd, Code: 500}}}, // a failure already
	} {
		p.commitRejected(&s)
	}
	if stable != (broker.Tally{Failed: 1}) || canary.rejected != 1 {
		t.Errorf("the stable version has %+v, and the canary %d failures", stable, canary.rejected)
	}
}

// failingCommit is a transaction whose commit fails, which drops the effects.
type failingCommit struct{ Transaction }

func (failingCommit) End(_ context.Context, res *Result) {
	res.Settlement = broker.Settlement{Unit: res.Settlement.Unit, Verdict: broker.VerdictRollback}
}

func TestAFailedDatabaseCommitCountsEachMessageOfABatchOnce(t *testing.T) {
	t.Parallel()
	unit := &broker.Unit{Messages: make([]broker.Message, 3)}
	res := Result{Settlement: broker.Settlement{Unit: unit, Effects: []broker.Effect{{Kind: broker.EffectRetry, Index: 1}}}}
	counts := broker.TallyOf(unit, &res.Settlement)
	p := &plugin{trial: &JobTrial{Count: func(_ string, change broker.Tally, _ int64) { counts = counts.Plus(change) }}}
	a := &attempts{}
	a.endTransaction(t.Context(), p, failingCommit{}, &res, nil)
	if want := (broker.Tally{Units: 3, Failed: 3, FailedPairs: 6, FailedAlong: 2}); counts != want {
		t.Errorf("got %+v, want %+v", counts, want)
	}
}
