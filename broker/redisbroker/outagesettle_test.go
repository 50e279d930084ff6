package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestARefundReturnsExactlyTheUnitsTokens(t *testing.T) {
	t.Parallel()
	daily := broker.Rate{Count: 1, Per: 24 * time.Hour}
	for name, limit := range map[string]func(*broker.QueueSettings){
		"queue": func(q *broker.QueueSettings) { q.RateLimit = broker.RateLimit{Rate: daily, Burst: 2} },
		"key":   func(q *broker.QueueSettings) { q.Fairness = broker.Fairness{Key: "tenant", Rate: daily, Burst: 2} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			x := newRig(t, nil)
			x.configure("q", limit)
			x.send("q", 8, broker.Outgoing{SessionID: "s", Properties: map[string]string{"tenant": "a b"}})
			stopped := postponement(time.Second, 0)
			stopped.Refund = true
			for range 3 {
				x.wantAttempt("q", 2, model.Settlement{Verdict: model.VerdictRelease, Refund: true}, model.Released)
				x.wantAttempt("q", 2, stopped, model.Postponed)
				x.after(2 * time.Second)
				x.audit()
			}
			x.wantAttempt("q", 1, model.Settlement{}, model.Committed)
			x.wantAttempt("q", 1, model.Settlement{Verdict: model.VerdictRelease}, model.Released)
			x.wantNothingReady("q")
			if q := x.info("q"); q.NextToken.Sub(q.At) < 23*time.Hour {
				t.Errorf("at %v the next token comes at %v", q.At, q.NextToken)
			}
		})
	}
}

func TestAResubmitResetsTheUnansweredAttempts(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.send("q", 1, broker.Outgoing{})
	unanswered := postponement(time.Second, 0)
	unanswered.MaxUnanswered = 2
	for range 2 {
		for _, s := range []model.Settlement{unanswered, postponement(time.Second, 0)} {
			x.wantAttempt("q", 1, s, model.Postponed)
			x.after(2 * time.Second)
		}
		x.resubmitOne("q", x.wantAttempt("q", 1, unanswered, model.DeadLettered).SequenceNumber)
	}
}
