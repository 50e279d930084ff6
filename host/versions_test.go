package host

import (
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
