package workflow

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func TestATrialTakesBackAFailureThatPrecededACrash(t *testing.T) {
	crash, failure := broker.Attempt{Outcome: model.ReasonHostCrash}, broker.Attempt{Outcome: model.ReasonHandlerError}
	for name, c := range map[string]struct {
		attempts []broker.Attempt
		want     model.Tally
	}{
		"crashes":            {[]broker.Attempt{crash, crash}, model.Tally{Units: 1}},
		"a failure, a crash": {[]broker.Attempt{failure, crash}, model.Tally{Failed: -1}},
		"a crash, a failure": {[]broker.Attempt{crash, failure}, model.Tally{Failed: -1}},
	} {
		var got model.Tally
		trial := &Trial{Count: func(_ string, change model.Tally, _ int64) { got = change }}
		head := &broker.JournalHead{Position: "0.0.0.0.0.V" + trial.markPrefix("d") + "0."}
		s := &model.Settlement{Unit: &model.Unit{Messages: []broker.Message{{Journal: head, DeliveryCount: len(c.attempts)}}}}
		if trial.Settled("d", s, model.Committed, &Report{standing: Succeeded, hasOnlyCrashed: areAllCrashes(c.attempts)}); got != c.want {
			t.Errorf("after %s, a success changes the counts by %+v, want %+v", name, got, c.want)
		}
	}
}
