package rollout

import (
	"testing"
	"time"

	"parley/broker"
	"parley/host"
)

func TestAReplyIsProvisionalWhileItsCallerMayStillFail(t *testing.T) {
	reply, end := broker.Effect{Kind: broker.EffectSend, Conversation: "c"}, broker.Effect{Kind: broker.EffectEnd, Conversation: "c"}
	for want, effects := range map[Verdict][]broker.Effect{Provisional: {reply}, Promote: {reply, end}} {
		replies := func(*host.Invocation) broker.Settlement { return broker.Settlement{Effects: effects} }
		c := NewCanary(&fake{digest: "old"}, &fake{digest: "new", handle: replies}, 1)
		inv := first(c, "g")
		inv.Unit.Messages[0].Conversation = "c"
		c.Run(t.Context(), inv)
		if got := Judge(new(c.Trial()), 1); got != want {
			t.Errorf("with %d effects the verdict is %v, want %v", len(effects), got, want)
		}
		if left := c.replies.count(time.Now().Add(replyGrace)); left != 0 {
			t.Errorf("%d replies stay provisional", left)
		}
	}
}
