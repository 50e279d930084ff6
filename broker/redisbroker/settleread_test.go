package redisbroker

import (
	"bytes"
	"errors"
	"fmt"
	"sort"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker/internal/turn"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

// sending is committing with a message to the queue done for each unit; the last of several units becomes a dead letter instead.
func sending(units []*model.Unit) model.TurnRequest {
	req := committing(units)
	for i := range req.Settle {
		if i > 0 && i == len(units)-1 {
			req.Settle[i].Verdict, req.Settle[i].Reason = model.VerdictDeadLetter, "Last"
			continue
		}
		req.Settle[i].Effects = []model.Effect{{Kind: model.EffectSendTo, Queue: "done", Message: broker.Outgoing{Body: units[i].Messages[0].Body}}}
	}
	return req
}

// bodiesOn are the bodies that wait on a queue, sorted.
func bodiesOn(t *testing.T, b *Broker, path string) (all []string) {
	t.Helper()
	rows, err := b.Peek(t.Context(), path, 0, 1000)
	if err != nil {
		t.Fatal(err)
	}
	for i := range rows {
		all = append(all, string(bytes.TrimRight(rows[i].Body, " ")))
	}
	sort.Strings(all)
	return all
}

func TestTurnsThatSendSettleEachMessageOnce(t *testing.T) {
	tier.Slow(t)
	const messages = 24
	for name, disturb := range map[string]func(t *testing.T, fx *fixture){
		"quiet":                    func(*testing.T, *fixture) {},
		"the scripts are lost":     func(t *testing.T, fx *fixture) { fx.do(t, "SCRIPT", "FLUSH") },
		"the reply is lost":        func(_ *testing.T, fx *fixture) { fx.wire.loseReply(0, 1) },
		"the call is lost":         func(_ *testing.T, fx *fixture) { fx.wire.loseCall(0, 1) },
		"a session comes":          func(t *testing.T, fx *fixture) { sendNumbered(t, fx.b, 1, "s") },
		"somebody else's entry":    func(t *testing.T, fx *fixture) { fx.spoil(t, "q", map[string]string{"foreign": "field"}) },
		"another reader gave back": giveOneBack,
	} {
		t.Run(name, func(t *testing.T) {
			onBothFixtures(t, func(t *testing.T, fx *fixture) {
				applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("done", false)}})
				var want []string
				for i := range messages {
					body := fmt.Sprintf("body %02d", i)
					want = append(want, body)
					long := fmt.Appendf(nil, "%-*s", 8+700*(i%3), body)
					if _, err := fx.b.Send(t.Context(), "q", broker.Outgoing{Body: long}); err != nil {
						t.Fatal(err)
					}
				}
				r := openReader(t, fx.b)
				_, units := commitUnits(t, r, nil)
				units = turnOf(t, r, sending(units))
				units = turnOf(t, r, sending(units))
				disturb(t, fx)
				for again := 0; len(units) > 0 || again < 3; again++ {
					units = turnOf(t, r, sending(units))
				}
				got := append(bodiesOn(t, fx.b, "done"), bodiesOn(t, fx.b, "q/$DeadLetterQueue")...)
				sort.Strings(got)
				same(t, "settled", withBody(got), want)
				clean(t, fx.b, "q")
				clean(t, fx.b, "done")
			})
		})
	}
}

// giveOneBack has another reader take a message, which waits again then.
func giveOneBack(t *testing.T, fx *fixture) {
	r := openReader(t, fx.b)
	_, _ = commitUnits(t, r, nil)
	if err := r.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// withBody leaves out what the disturbance sent.
func withBody(all []string) (kept []string) {
	for _, b := range all {
		if len(b) == len("body 00") {
			kept = append(kept, b)
		}
	}
	return kept
}

// turnOf makes a turn whose settlements must be done, and returns what it hands out.
func turnOf(t *testing.T, r *turn.Reader, req model.TurnRequest) []*model.Unit {
	t.Helper()
	rep, err := r.Turn(t.Context(), req)
	for i := range rep.Results {
		err = errors.Join(err, rep.Results[i].Err)
		if got := rep.Results[i].Consequence; (got == model.DeadLettered) != (req.Settle[i].Verdict == model.VerdictDeadLetter) {
			t.Errorf("settled as %v came to %v", req.Settle[i].Verdict, got)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	return rep.Units
}
