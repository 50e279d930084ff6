package postgres

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// maxPrepared bounds the named statements of a connection, for handlers that build their SQL.
const maxPrepared = 128

// prepared is a named statement. PostgreSQL replans it when a table changes, but keeps the parameter types that it first inferred.
type prepared struct {
	*pgconn.StatementDescription
	checked   time.Time // when those types were last known to be current
	used      bool      // by the running attempt
	ofHandler bool
}

// handOver gives a connection to a tenant. It drops the statements of the last one, which show its SQL and may have other parameter types.
func handOver(ctx context.Context, conn *pgx.Conn, tenant uint64) error {
	s := sessionOf(conn)
	if s.handedOver = s.tenant != 0 && s.tenant != tenant; s.handedOver {
		for text, p := range s.prepared {
			if !p.ofHandler {
				continue
			}
			if err := conn.Deallocate(ctx, text); err != nil {
				_ = conn.Close(ctx)
				return err
			}
			delete(s.prepared, text)
		}
	}
	s.tenant = tenant
	return nil
}

// forgetPrepared ends the connection's transaction, and drops all its statements.
func forgetPrepared(ctx context.Context, conn *pgx.Conn) error {
	clear(sessionOf(conn).prepared)
	err := conn.PgConn().Exec(ctx, "ROLLBACK").Close()
	if err == nil {
		err = conn.DeallocateAll(ctx)
	}
	if err != nil {
		_ = conn.Close(ctx)
	}
	return err
}

// prepare makes text a named statement, which pgx then uses by itself. It returns nil where that is not possible.
func prepare(ctx context.Context, conn *pgx.Conn, text string) (*prepared, error) {
	s := sessionOf(conn)
	if known := s.prepared[text]; known != nil || !s.direct || len(s.prepared) >= maxPrepared {
		return known, nil
	}
	described, err := conn.Prepare(ctx, text, text)
	if err != nil {
		return nil, err
	}
	s.prepared[text] = &prepared{StatementDescription: described, checked: time.Now()}
	return s.prepared[text], nil
}

// prepareForHandler is prepare for a statement whose tables can change.
func prepareForHandler(ctx context.Context, conn *pgx.Conn, text string) (*pgconn.StatementDescription, error) {
	s := sessionOf(conn)
	if s.handedOver { // while plugins take turns, preparing and dropping a statement costs more than it saves
		return nil, nil
	}
	known := s.prepared[text] != nil
	p, err := prepare(ctx, conn, text)
	if p == nil {
		return nil, err
	}
	p.ofHandler = p.ofHandler || !known
	if known && !p.used && len(p.ParamOIDs) > 0 {
		p.used, s.reused = true, append(s.reused, p)
	}
	return p.StatementDescription, nil
}

// typesTrust is how long a statement's parameter types go unchecked, if a wrong one would most likely make it fail.
const typesTrust = time.Second

// roundingTypes accept the values of wider types, and drop digits or the time of day without an error.
var roundingTypes = []uint32{
	pgtype.Float4OID, pgtype.Float8OID, pgtype.DateOID, pgtype.TimeOID, pgtype.TimestampOID,
	pgtype.Float4ArrayOID, pgtype.Float8ArrayOID, pgtype.DateArrayOID, pgtype.TimeArrayOID, pgtype.TimestampArrayOID,
}

func (p *prepared) doubtful() bool {
	return time.Since(p.checked) > typesTrust || slices.ContainsFunc(p.ParamOIDs, func(oid uint32) bool { return slices.Contains(roundingTypes, oid) })
}

// typesChanged reports whether the attempt has run a statement with outdated parameter types. It rolls a failed transaction back.
func typesChanged(conn *pgx.Conn, anyFailed bool) bool {
	s := sessionOf(conn)
	doubtful := slices.DeleteFunc(s.reused, func(p *prepared) bool {
		p.used = false
		return !anyFailed && !p.doubtful()
	})
	if s.reused = s.reused[:0]; len(doubtful) == 0 || conn.IsClosed() {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), endTimeout)
	defer cancel()
	// A statement may no longer parse, as after SET LOCAL search_path. That must not fail the transaction.
	begin := "SAVEPOINT parley_types"
	if conn.PgConn().TxStatus() != inTransaction {
		begin = "ROLLBACK AND CHAIN; " + begin
	}
	_, _ = conn.Exec(ctx, begin)
	for _, p := range doubtful {
		current, err := conn.PgConn().Prepare(ctx, "", p.SQL, nil)
		if p.checked = time.Now(); err != nil {
			_, _ = conn.Exec(ctx, "ROLLBACK TO parley_types")
		} else if !slices.Equal(current.ParamOIDs, p.ParamOIDs) {
			return true
		}
	}
	return false
}
