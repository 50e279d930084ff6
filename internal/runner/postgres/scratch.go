package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// Scratch is a transaction that is never committed, for testing a handler on a real database. It needs no schema and claims nothing.
type Scratch struct {
	conn      *pgx.Conn
	lastError error
}

// OpenScratch connects and begins the transaction.
func OpenScratch(ctx context.Context, url string) (*Scratch, error) {
	conn, err := connect(ctx, url)
	if err != nil {
		return nil, err
	}
	conn.PgConn().CustomData()[sessionKey] = &session{}
	s := &Scratch{conn: conn}
	// With a transaction id, the functions of schema parley reject the handler as they do on a host.
	if _, err := conn.Exec(ctx, beginSQL+"; SELECT pg_current_xact_id(); SAVEPOINT parley_step"); err != nil {
		s.Close(ctx)
		return nil, broker.ErrDatabaseUnreachable.With("%s", oneLine(err))
	}
	return s, nil
}

// Query implements model.SQL.
func (s *Scratch) Query(ctx context.Context, statement *model.SQLStatement) (*model.SQLResult, error) {
	if err := model.CheckSQL(statement.Text); err != nil {
		return nil, err
	}
	result, err := query(ctx, s.conn, statement)
	if err != nil && sqlState(err) != stateInFailedTransaction {
		s.lastError = err
	}
	return result, handlerError(err)
}

// EndStep ends one attempt. If res is a commit, later attempts see its changes. It makes res a rollback if a host could not have committed.
func (s *Scratch) EndStep(ctx context.Context, res *host.Result) error {
	settlement := &res.Settlement
	if settlement.Verdict == model.VerdictCommit && s.conn.PgConn().TxStatus() != inTransaction {
		rollBackFor(settlement, ignoredFailure(s.lastError))
	}
	if settlement.Verdict == model.VerdictCommit {
		_, err := s.conn.Exec(ctx, "SAVEPOINT parley_check; SET CONSTRAINTS ALL IMMEDIATE; ROLLBACK TO parley_check; RELEASE parley_step; "+
			"RESET ROLE; RESET ALL; SAVEPOINT parley_step") // all steps share one transaction, so SET LOCAL would reach the next
		if _, rejected := errors.AsType[*pgconn.PgError](err); !rejected {
			return err
		}
		rollBackFor(settlement, fmt.Errorf("the commit failed: %w", err))
	}
	if s.conn.IsClosed() { // a statement was cut short, which has rolled everything back
		return nil
	}
	_, err := s.conn.Exec(ctx, "ROLLBACK TO parley_step")
	return err
}

// Close discards all changes.
func (s *Scratch) Close(ctx context.Context) { _ = s.conn.Close(ctx) }
