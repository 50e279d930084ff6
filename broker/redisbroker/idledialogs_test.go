package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestOldDialogsWithoutAnEndAreCounted(t *testing.T) {
	x := newRig(t, nil)
	begin := func(lifetime time.Duration) string {
		e, err := x.b.Begin(t.Context(), broker.Dialog{From: "from", To: "to", Lifetime: lifetime})
		x.ok(err)
		return e.Handle
	}
	begin(0)
	begin(30 * 24 * time.Hour)
	x.commitEffects([]model.Effect{{Kind: model.EffectSend, Conversation: begin(0), Message: broker.Outgoing{Body: []byte("x")}}})
	for _, want := range []int{0, 2} { // the two initiators without a lifetime; the target has a waiting message
		idle, err := x.b.idleDialogs(t.Context())
		x.ok(err)
		same(t, "idle", idle.Count, want)
		x.after(8 * 24 * time.Hour)
	}
}
