package redisbroker

import (
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

func (x *rig) attemptByToken(queue string, top int, s model.Settlement) model.SettleResult {
	x.t.Helper()
	got, err := x.b.Receive(x.t.Context(), queue, model.ReceiveOptions{Max: 1, Top: top})
	x.ok(err)
	if len(got) == 0 {
		return model.SettleResult{}
	}
	s.Unit = got[0].Unit
	results, err := x.b.SettleMany(x.t.Context(), queue, []model.TokenSettlement{{Token: got[0].Token, Settlement: s}})
	x.ok(err)
	return results[0]
}

func TestTokensAndReadersSettleAlike(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const rollback, postpone = model.VerdictRollback, model.VerdictPostpone
	rejected := []model.Effect{{Kind: model.EffectCancelTimer, Conversation: "00000001-0000-4000-8000-000000000000"}}
	for name, s := range map[string]model.Settlement{
		"effects":             {Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: "q", Message: broker.Outgoing{MessageID: "next"}}}},
		"rejected":            {Effects: rejected},
		"rejected on trial":   {Effects: rejected, Trial: true},
		"dead letter effect":  {Effects: []model.Effect{{Kind: model.EffectDeadLetter, Reason: "Bad"}}},
		"defer effect":        {Effects: []model.Effect{{Kind: model.EffectDefer}}},
		"rollback":            {Verdict: rollback, FailReason: "Trap", FailText: "no", Ran: &model.Ran{Digest: "d"}},
		"rollback with delay": {Verdict: rollback, Pause: 90 * time.Second},
		"rollback on trial":   {Verdict: rollback, Trial: true},
		"dead letter":         {Verdict: model.VerdictDeadLetter, Reason: "Bad"},
		"release":             {Verdict: model.VerdictRelease},
		"refunded release":    {Verdict: model.VerdictRelease, Refund: true},
		"refunded postpone":   {Verdict: postpone, Refund: true},
		"max postponement":    {Verdict: postpone, MaxPostponement: time.Second},
		"postpone on trial":   {Verdict: postpone, MaxPostponement: time.Second, Trial: true},
		"max unanswered":      {Verdict: postpone, MaxUnanswered: 2},
	} {
		t.Run(name, func(t *testing.T) {
			history := func(attempt func(*rig, string, int, model.Settlement) model.SettleResult) (text string) {
				x := newRig(t, nil)
				x.configure("q", func(q *broker.QueueSettings) {
					q.MaxDelivery, q.RateLimit = 2, broker.RateLimit{Rate: broker.Rate{Count: 1, Per: 24 * time.Hour}, Burst: 3}
				})
				x.send("q", 1, broker.Outgoing{SessionID: "s"})
				for range 4 {
					if result := attempt(x, "q", 1, s); result.Unit != nil {
						m := result.Unit.Messages[0]
						text += fmt.Sprint(result.Consequence, m.DeliveryCount, model.Postponements(&m), m.LastError)
					}
					text += fmt.Sprintf(" %+v\n", x.info("q").Counts)
					x.after(time.Minute)
				}
				x.audit()
				return text
			}
			if reader, token := history((*rig).attempt), history((*rig).attemptByToken); reader != token {
				t.Errorf("by a reader:\n%sby a token:\n%s", reader, token)
			}
		})
	}
}
