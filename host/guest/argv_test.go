package guest

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func TestAGuestHasAProgramName(t *testing.T) {
	r := load(t, wat(t, "argv"), Options{}).Run(t.Context(), invocation(dialogMessage("x")))
	wantCommit(t, r)
	wantEffects(t, r.Settlement.Effects, []model.Effect{{Kind: model.EffectSend, Conversation: newHandle, Message: broker.Outgoing{Body: []byte("plugin")}}})
}
