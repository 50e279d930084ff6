package host

import (
	"context"

	"parley/internal/model"
	"parley/internal/workflow"
)

// Database runs every attempt of a plugin inside a database transaction. Package postgres implements it.
type Database interface {
	// Begin starts the transaction and claims the messages of inv.Unit for reader. If the handler must not run, because the messages
	// were handled before or the database is unavailable, it returns no transaction and the attempt's result.
	Begin(ctx context.Context, inv *Invocation, reader string) (Transaction, Result)
	// WaitingForConnection reports whether one of the plugin's attempts waits for a connection.
	WaitingForConnection() bool
	// RefusedConnections reports whether the server has lately rejected a connection because it has too many.
	RefusedConnections() bool
}

// Transaction is the database transaction of one attempt. The host calls Handled and then End, once each.
type Transaction interface {
	model.SQL
	// Unit returns the messages that the handler gets: those that no earlier transaction has handled.
	Unit() *model.Unit
	// Handled extends the handler's result to the whole unit, and turns it into a failure if a statement failed.
	Handled(res *Result)
	// End commits if the verdict is VerdictCommit, and otherwise rolls back. If the commit fails, it changes the verdict.
	End(ctx context.Context, res *Result)
}

// Revised is implemented by an AttemptSpan that can learn, after Ran, that the database did not commit.
type Revised interface {
	// Revise replaces the result that Ran was given.
	Revise(res *Result)
}

// runInTransaction makes an attempt of a plugin that has a database. It returns the transaction if it is still open.
func (a *attempts) runInTransaction(ctx context.Context, p *plugin, own *attemptSlot) Transaction {
	inv, res := &own.inv, &own.ran
	unit := inv.Unit
	if digest := workflow.PinnedVersion(&unit.Messages[0]); digest != "" && a.pinned != nil {
		// A receipt restores the version that a workflow is pinned to, but not the hold that keeps that module stored. If the
		// module is gone, loading it reports that.
		_ = a.pinned.Hold(ctx, digest)
		a.preloadPinned(ctx, p, digest)
	}
	inv.Draining = own.retired
	tx, skipped := a.database.Begin(ctx, inv, own.currentName())
	if tx == nil {
		*res = skipped
		return nil
	}
	inv.Unit, inv.SQL = tx.Unit(), tx
	*res = a.runHandler(ctx, p, own)
	inv.Unit, inv.SQL = unit, nil
	asked := res.Settlement // as a trial has counted it
	asked.Unit = unit
	tx.Handled(res)
	if asked.Verdict == model.VerdictCommit && res.Settlement.Verdict == model.VerdictRollback {
		p.commitRejected(&asked)
	}
	return tx
}

// endTransaction runs after the span has added trace context to the effects, because the transaction stores them.
func (a *attempts) endTransaction(ctx context.Context, p *plugin, tx Transaction, res *Result, span AttemptSpan) {
	asked := res.Settlement
	tx.End(ctx, res)
	if asked.Verdict != model.VerdictCommit || res.Settlement.Verdict == model.VerdictCommit {
		return
	}
	res.Settlement.MaxPostponement, res.Settlement.Ran = a.outages.maxPostponement, nil // the Ran of a commit lacks the step
	if res.Settlement.Verdict == model.VerdictRollback {
		p.commitRejected(&asked)
	}
	if revised, ok := span.(Revised); ok {
		revised.Revise(res)
	}
}
