package brokertest

import (
	"fmt"

	"parley/broker"
	"parley/internal/model"
)

// tokens has the helpers for messages under lock tokens.
type tokens part

// take receives up to n messages from path, possibly of one group, and asserts that they are ids.
func (ts tokens) take(path string, n int, ids ...string) []model.Delivery {
	ts.t.Helper()
	got, err := ts.h.Broker.Receive(ts.ctx, path, model.ReceiveOptions{Max: n, Top: n})
	ts.equal("received", []any{deliveryNames(got), err}, fmt.Sprintf("[%v <nil>]", ids))
	for _, d := range got {
		ts.equal("messages under a token", len(d.Unit.Messages), 1)
	}
	if ts.t.Failed() {
		ts.t.FailNow()
	}
	return got
}

// settle settles one token and asserts the consequence.
func (ts tokens) settle(path, token string, st model.Settlement, want model.Consequence) {
	ts.t.Helper()
	r, err := ts.h.Broker.Settle(ts.ctx, path, token, st)
	ts.equal("settled", []any{r.Consequence, err}, []any{want, nil})
}

// lost asserts that token can be neither settled nor renewed.
func (ts tokens) lost(what, path, token string) {
	ts.t.Helper()
	for _, st := range []model.Settlement{{}, failure(nil), release(nil), {Verdict: model.VerdictDeadLetter}} {
		_, err := ts.h.Broker.Settle(ts.ctx, path, token, st)
		ts.wantErr("settle "+what, err, broker.ErrLockLost)
	}
	_, err := ts.h.Broker.Renew(ts.ctx, path, token)
	ts.wantErr("renew "+what, err, broker.ErrLockLost)
}

// deliveryNames is the names of all messages that a receive got.
func deliveryNames(got []model.Delivery) []string {
	var ids []string
	for _, d := range got {
		ids = append(ids, unitNames(d.Unit)...)
	}
	return ids
}
