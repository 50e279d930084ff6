package admin

import (
	"context"
	"errors"
	"fmt"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// sqlStop fails the handler's first statement, and records it without its parameters.
type sqlStop struct {
	stopped **api.StoppedCall
	failure string
}

// Query implements model.SQL.
func (s sqlStop) Query(_ context.Context, statement *model.SQLStatement) (*model.SQLResult, error) {
	text := statement.Redact(statement.Text)
	*s.stopped = &api.StoppedCall{Method: "SQL", Body: text[:min(len(text), maxShownBody)]}
	return nil, errors.New(s.failure)
}

// runInTransaction runs a dead letter's attempt as a host would. With commit, a successful one commits its SQL, and its effects then end with
// their receipt. A message whose SQL committed before it died is not run again.
func (a *Admin) runInTransaction(ctx context.Context, db host.Database, runner host.Runner, inv *host.Invocation, m *broker.Message, commit bool) (host.Result, error) {
	inv.Unit.Messages[0].ResubmitCount++
	tx, res := db.Begin(ctx, inv, "")
	if tx == nil {
		res.Settlement.Unit = inv.Unit
		if res.Settlement.Verdict == model.VerdictRelease {
			return res, broker.ErrGroupLocked.With("a reader has the session or conversation of dead letter %d: try again", m.SequenceNumber)
		}
		return res, nil
	}
	var err error
	if inv.Unit.State, err = a.DeadLetterState(ctx, m); err == nil { // only now can no other transaction change it
		inv.SQL = tx
		res = runner.Run(ctx, inv)
	} else {
		res.Settlement.Verdict, err = model.VerdictRelease, fmt.Errorf("read the state of dead letter %d: %w", m.SequenceNumber, err)
	}
	tx.Handled(&res)
	if s := &res.Settlement; !commit || model.FailsMessage(s) || model.Defers(s) {
		tx.End(ctx, &host.Result{Settlement: model.Settlement{Verdict: model.VerdictRelease}})
		return res, err
	}
	model.AutoEnd(&res.Settlement)
	inv.Unit.AutoEnd = false // its ends are in the receipt now
	tx.End(ctx, &res)
	return res, err
}
