package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"parley/internal/model"
)

// Tx is the transaction of a native handler's attempt. It has the methods that sqlc and similar tools expect of pgx.
// The host commits it when the handler returns nil, so it has no Commit or Rollback.
type Tx struct{ tx *transaction }

// ErrNoTransaction is returned by the Tx of a handler that has no database.
var ErrNoTransaction = errors.New("the handler has no database: register it with the option parley.Database")

// TxOf returns the transaction behind host.Invocation.SQL.
func TxOf(sql model.SQL) Tx {
	tx, _ := sql.(*transaction)
	return Tx{tx}
}

// Exec runs a statement and discards its rows.
func (t Tx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	rows, err := t.Query(ctx, sql, args...)
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	rows.Close()
	return rows.CommandTag(), rows.Err()
}

// Query runs a statement. Close the rows before the next one.
func (t Tx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if t.tx == nil {
		return failedRows{err: ErrNoTransaction}, ErrNoTransaction
	}
	conn, err := t.tx.acquire(sql)
	if err != nil {
		return failedRows{err: err}, err
	}
	start := time.Now()
	if sql, args, err = prepareNative(ctx, conn, sql, args); err != nil {
		t.tx.release(ctx, sql, 0, start, err)
		return failedRows{err: err}, err
	}
	rows, err := conn.Query(ctx, sql, args...)
	tracked := &trackedRows{Rows: rows, release: func(err error) { t.tx.release(ctx, sql, 0, start, err) }}
	if err != nil {
		tracked.Close()
	}
	return tracked, err
}

// prepareNative returns the statement and the arguments to give to pgx.
func prepareNative(ctx context.Context, conn *pgx.Conn, sql string, args []any) (string, []any, error) {
	if len(args) > 0 {
		if named, ok := args[0].(pgx.QueryRewriter); ok { // such as pgx.NamedArgs
			numbered, values, err := named.RewriteQuery(ctx, conn, sql, args[1:])
			if err != nil {
				return sql, nil, err
			}
			sql, args = numbered, values
		}
	}
	described, err := prepareForHandler(ctx, conn, sql)
	if described == nil { // pgx would cache the parameter types, and not notice a change
		args = append([]any{pgx.QueryExecModeDescribeExec}, args...)
	}
	return sql, args, err
}

// QueryRow runs a statement that returns at most one row. Errors are reported by Scan.
func (t Tx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	rows, _ := t.Query(ctx, sql, args...)
	return firstRow{rows}
}

type firstRow struct{ rows pgx.Rows }

// Scan implements pgx.Row.
func (r firstRow) Scan(dest ...any) error {
	_, err := pgx.CollectOneRow(r.rows, func(row pgx.CollectableRow) (struct{}, error) { return struct{}{}, row.Scan(dest...) })
	return err
}

// trackedRows give the connection back to the transaction when they are closed or exhausted.
type trackedRows struct {
	pgx.Rows
	release func(error) // nil once called
}

// Next implements pgx.Rows.
func (r *trackedRows) Next() bool {
	more := r.Rows.Next()
	if !more {
		r.Close()
	}
	return more
}

// Close implements pgx.Rows.
func (r *trackedRows) Close() {
	r.Rows.Close()
	if r.release != nil {
		r.release(r.Rows.Err())
		r.release = nil
	}
}

// failedRows are those of a statement that was not sent. Callers of pgx may ignore the error of Query and read it from the rows.
type failedRows struct {
	pgx.Rows
	err error
}

func (failedRows) Close()                                       {}
func (failedRows) Next() bool                                   { return false }
func (r failedRows) Err() error                                 { return r.err }
func (r failedRows) Scan(...any) error                          { return r.err }
func (failedRows) CommandTag() pgconn.CommandTag                { return pgconn.CommandTag{} }
func (failedRows) FieldDescriptions() []pgconn.FieldDescription { return nil }
