package redisbroker

import (
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/tier"
)

func (x *rig) attemptByToken(queue string, top int, s broker.Settlement) broker.SettleResult {
	x.t.Helper()
	got, err := x.b.Receive(x.t.Context(), queue, broker.ReceiveOptions{Max: 1, Top: top})
	x.ok(err)
	if len(got) == 0 {
		return broker.SettleResult{}
	}
	s.Unit = got[0].Unit
	results, err := x.b.SettleMany(x.t.Context(), queue, []broker.TokenSettlement{{Token: got[0].Token, Settlement: s}})
	x.ok(err)
	return results[0]
}

func TestTokensAndReadersSettleAlike(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const rollback, postpone = broker.VerdictRollback, broker.VerdictPostpone
	rejected := []broker.Effect{{Kind: broker.EffectCancelTimer, Conversation: "00000001-0000-4000-8000-000000000000"}}
	for name, s := range map[string]broker.Settlement{
		"effects":             {Effects: []broker.Effect{{Kind: broker.EffectSendTo, Queue: "q", Message: broker.Outgoing{MessageID: "next"}}}},
		"rejected":            {Effects: rejected},
		"rejected on trial":   {Effects: rejected, Trial: true},
		"dead letter effect":  {Effects: []broker.Effect{{Kind: broker.EffectDeadLetter, Reason: "Bad"}}},
		"defer effect":        {Effects: []broker.Effect{{Kind: broker.EffectDefer}}},
		"rollback":            {Verdict: rollback, FailReason: "Trap", FailText: "no", Ran: &broker.Ran{Digest: "d"}},
		"rollback with delay": {Verdict: rollback, Pause: 90 * time.Second},
		"rollback on trial":   {Verdict: rollback, Trial: true},
		"dead letter":         {Verdict: broker.VerdictDeadLetter, Reason: "Bad"},
		"release":             {Verdict: broker.VerdictRelease},
		"refunded release":    {Verdict: broker.VerdictRelease, Refund: true},
		"refunded postpone":   {Verdict: postpone, Refund: true},
		"max postponement":    {Verdict: postpone, MaxPostponement: time.Second},
		"postpone on trial":   {Verdict: postpone, MaxPostponement: time.Second, Trial: true},
		"max unanswered":      {Verdict: postpone, MaxUnanswered: 2},
	} {
		t.Run(name, func(t *testing.T) {
			history := func(attempt func(*rig, string, int, broker.Settlement) broker.SettleResult) (text string) {
				x := newRig(t, nil)
				x.configure("q", func(q *broker.QueueSettings) {
					q.MaxDelivery, q.RateLimit = 2, broker.RateLimit{Rate: broker.Rate{Count: 1, Per: 24 * time.Hour}, Burst: 3}
				})
				x.send("q", 1, broker.Outgoing{SessionID: "s"})
				for range 4 {
					if result := attempt(x, "q", 1, s); result.Unit != nil {
						m := result.Unit.Messages[0]
						text += fmt.Sprint(result.Consequence, m.DeliveryCount, m.Postponements(), m.LastError)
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
