package workflow

import (
	"testing"

	"parley/broker"
)

func TestATrialTakesBackAFailureThatPrecededACrash(t *testing.T) {
	crash, failure := broker.Attempt{Outcome: broker.ReasonHostCrash}, broker.Attempt{Outcome: broker.ReasonHandlerError}
	for name, c := range map[string]struct {
		attempts []broker.Attempt
		want     broker.Tally
	}{
		"crashes":            {[]broker.Attempt{crash, crash}, broker.Tally{Units: 1}},
		"a failure, a crash": {[]broker.Attempt{failure, crash}, broker.Tally{Failed: -1}},
		"a crash, a failure": {[]broker.Attempt{crash, failure}, broker.Tally{Failed: -1}},
	} {
		var got broker.Tally
		trial := &Trial{Count: func(_ string, change broker.Tally, _ int64) { got = change }}
		head := &broker.JournalHead{Position: "0.0.0.0.0.V" + trial.markPrefix("d") + "0."}
		s := &broker.Settlement{Unit: &broker.Unit{Messages: []broker.Message{{Journal: head, DeliveryCount: len(c.attempts)}}}}
		if trial.Settled("d", s, broker.Committed, &Report{standing: Succeeded, hasOnlyCrashed: areAllCrashes(c.attempts)}); got != c.want {
			t.Errorf("after %s, a success changes the counts by %+v, want %+v", name, got, c.want)
		}
	}
}
