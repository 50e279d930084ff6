package rollout

import (
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func TestAReplyIsProvisionalWhileItsCallerMayStillFail(t *testing.T) {
	reply, end := model.Effect{Kind: model.EffectSend, Conversation: "c"}, model.Effect{Kind: model.EffectEnd, Conversation: "c"}
	for want, effects := range map[Verdict][]model.Effect{Provisional: {reply}, Promote: {reply, end}} {
		replies := func(*host.Invocation) model.Settlement { return model.Settlement{Effects: effects} }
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

func TestACanaryMustAnswerLikeTheStableVersion(t *testing.T) {
	every := func(n int, kind model.EffectKind, conversation string) func(*host.Invocation) model.Settlement {
		calls := 0
		return func(*host.Invocation) (s model.Settlement) {
			if calls++; calls%n == 0 {
				s.Effects = []model.Effect{{Kind: kind, Conversation: conversation}}
			}
			return s
		}
	}
	replies, forwards := every(1, model.EffectSend, "c"), every(1, model.EffectSend, "other")
	for name, tc := range map[string]struct {
		stable, canary func(*host.Invocation) model.Settlement
		messageSeq     int64
		want           Verdict
	}{
		"never replies":         {replies, commits, 0, Abort},
		"replies to half":       {replies, every(2, model.EffectSend, "c"), 0, Abort},
		"both reply to half":    {every(2, model.EffectSend, "c"), every(2, model.EffectSend, "c"), 0, Promote},
		"both are one-way":      {commits, commits, 0, Promote},
		"no longer forwards":    {forwards, commits, 0, Promote},
		"asks another service":  {replies, forwards, 0, Promote},
		"gets the long uploads": {replies, commits, 50, Promote},
	} {
		c := NewCanary(&fake{digest: "old", handle: tc.stable}, &fake{digest: "new", handle: tc.canary}, 0.5)
		for i := range 200 {
			inv := first(c, fmt.Sprint("g", i))
			inv.Unit.Messages[0] = broker.Message{Kind: broker.KindApp, Conversation: "c", MessageSeq: tc.messageSeq}
			c.Run(t.Context(), inv)
		}
		if got := Judge(new(c.Trial()), 20); got != tc.want {
			t.Errorf("%s: the verdict is %v, want %v", name, got, tc.want)
		}
	}
}
