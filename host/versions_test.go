package host

import (
	"context"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func TestARejectedCommitCountsAgainstEitherVersion(t *testing.T) {
	t.Parallel()
	var stable model.Tally
	canary := &capableRunner{}
	p := &plugin{versions: canary, trial: &JobTrial{Count: func(_ string, change model.Tally, _ int64) { stable = stable.Plus(change) }}}
	unit := func(deliveries int) *model.Unit {
		return &model.Unit{Messages: []broker.Message{{DeliveryCount: deliveries}}}
	}
	for _, s := range []model.Settlement{
		{Unit: unit(0)},
		{Unit: unit(0), Trial: true},
		{Unit: unit(1)},
		{Unit: unit(0), Trial: true, Effects: []model.Effect{{Kind: model.EffectEnd, Code: 500}}}, // a failure already
	} {
		p.commitRejected(&s)
	}
	if stable != (model.Tally{Failed: 1}) || canary.rejected != 1 {
		t.Errorf("the stable version has %+v, and the canary %d failures", stable, canary.rejected)
	}
}

// failingCommit is a transaction whose commit fails, which drops the effects.
type failingCommit struct{ Transaction }

func (failingCommit) End(_ context.Context, res *Result) {
	res.Settlement = model.Settlement{Unit: res.Settlement.Unit, Verdict: model.VerdictRollback}
}

func TestAFailedDatabaseCommitCountsEachMessageOfABatchOnce(t *testing.T) {
	t.Parallel()
	unit := &model.Unit{Messages: make([]broker.Message, 3)}
	res := Result{Settlement: model.Settlement{Unit: unit, Effects: []model.Effect{{Kind: model.EffectRetry, Index: 1}}}}
	counts := model.TallyOf(unit, &res.Settlement)
	p := &plugin{trial: &JobTrial{Count: func(_ string, change model.Tally, _ int64) { counts = counts.Plus(change) }}}
	a := &attempts{}
	a.endTransaction(t.Context(), p, failingCommit{}, &res, nil)
	if want := (model.Tally{Units: 3, Failed: 3, FailedPairs: 6, FailedAlong: 2}); counts != want {
		t.Errorf("got %+v, want %+v", counts, want)
	}
}
