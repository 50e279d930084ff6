package redisbroker

import (
	"testing"

	"parley/internal/model"
)

func TestAPurgePlanCountsOnlyTheErrorsThatThePurgeDeletes(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for range 3 {
		x.commitEffects([]model.Effect{{Kind: model.EffectEnd, Conversation: x.dialog(1).Handle, Code: 1, Text: "no"}})
	}
	x.receive("to", model.ReceiveOptions{})
	plan, err := x.b.PlanPurge(t.Context(), "to")
	x.ok(err)
	if plan.Errors != 2 {
		t.Errorf("of 3 Errors, one is locked, and the plan counts %d", plan.Errors)
	}
}
