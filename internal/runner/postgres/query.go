package postgres

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgtype"

	"parley/internal/model"
)

// Errors of a handler's statements.
var (
	// ErrTransactionDone is returned once the handler has returned or was abandoned.
	ErrTransactionDone = errors.New("the attempt is over: run statements before the handler returns")
	// ErrBusy is returned while another statement of the attempt is running or has open rows.
	ErrBusy = errors.New("the transaction is busy: run one statement at a time, and close its rows first")
	// ErrResultTooLarge ends an attempt whose result exceeds model.SQLPageBytes. The errors of the other limits on a result wrap it.
	ErrResultTooLarge = fmt.Errorf("the result of a statement exceeds %d MiB: add a LIMIT, or select fewer columns", model.SQLPageBytes>>20)
)

var errStatementCancelled = errors.New("a running statement was cancelled, which ends the transaction: allow it more time, and wait for it before the handler returns")

// overflowError is the ErrResultTooLarge of a statement with Overflow.
type overflowError struct{ cause error }

func (e overflowError) Error() string {
	return "the result of a statement is too large: " + e.cause.Error()
}
func (overflowError) Unwrap() error { return ErrResultTooLarge }

// acquire checks a handler's statement, and reserves the connection for it.
func (tx *transaction) acquire(text string) (*pgx.Conn, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	switch {
	case tx.closed:
		return nil, ErrTransactionDone
	case tx.inUse:
		return nil, ErrBusy
	}
	if err := model.CheckSQL(text); err != nil {
		tx.fatal = err
		return nil, err
	}
	tx.inUse, tx.dirty = true, true
	return tx.pooled.Conn(), nil
}

// release frees the connection, and records how the statement ended.
func (tx *transaction) release(ctx context.Context, text string, span int, start time.Time, err error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if tx.closed {
		return
	}
	tx.inUse, tx.anyFailed = false, tx.anyFailed || err != nil
	call := model.SQLCall{Database: tx.inbox.db.opt.Name, Text: text[:min(len(text), maxTracedText)], Start: start, End: time.Now(), Span: span}
	_, fromServer := errors.AsType[*pgconn.PgError](err)
	if fromServer || err != nil && tx.pooled.Conn().IsClosed() { // other errors are the handler's own, such as a failed Scan
		if call.State = sqlState(err); call.State != stateInFailedTransaction {
			tx.lastError = err
		}
		if wasStopped := ctx.Err() != nil || errors.Is(err, ErrResultTooLarge); wasStopped && !fromServer { // by closing the connection
			call.State = stateCancelled
		}
		if errors.Is(err, ErrResultTooLarge) {
			tx.fatal = err
		} else if ctx.Err() != nil && !fromServer && tx.outage == nil { // later statements find the connection closed, which is no outage
			tx.fatal = cmp.Or(tx.fatal, errStatementCancelled)
		} else if transient(err) && ctx.Err() == nil {
			tx.outage = err
		}
	}
	tx.statements.add(call)
}

// Query implements model.SQL.
func (tx *transaction) Query(ctx context.Context, s *model.SQLStatement) (*model.SQLResult, error) {
	conn, err := tx.acquire(s.Text)
	if err != nil {
		return nil, err
	}
	start := time.Now()
	result, err := query(ctx, conn, s)
	traced := s.Text
	if s.Redact != nil {
		traced = s.Redact(traced)
	}
	tx.release(ctx, traced, s.Span, start, err)
	return result, handlerError(err)
}

// handlerError turns what the database said into an error for a guest, which must not learn the database's address.
func handlerError(err error) error {
	if err == nil || errors.Is(err, ErrResultTooLarge) {
		return err
	}
	if failure, ok := errors.AsType[*pgconn.PgError](err); ok {
		return &model.SQLError{State: failure.Code, Text: failure.Message}
	}
	return &model.SQLError{State: stateNoConnection, Text: "the connection to the database was lost"}
}

// query uses the extended protocol, which takes only one statement and keeps the parameters apart from it.
func query(ctx context.Context, conn *pgx.Conn, s *model.SQLStatement) (*model.SQLResult, error) {
	described, err := prepareForHandler(ctx, conn, s.Text)
	if described == nil && err == nil && slices.ContainsFunc(s.Params, func(v model.SQLValue) bool { return v.Raw || v.Variants != nil }) {
		described, err = conn.PgConn().Prepare(ctx, "", s.Text, nil) // for the types of the parameters
	}
	if err != nil {
		return nil, err
	}
	values := make([][]byte, len(s.Params))
	for i, v := range s.Params {
		if values[i] = v.Data; described != nil && i < len(described.ParamOIDs) {
			values[i] = textFor(described.ParamOIDs[i], v)
		}
	}
	if described != nil {
		return readResult(ctx, s, conn.PgConn(), conn.PgConn().ExecPrepared(ctx, described.Name, values, nil, nil))
	}
	return readResult(ctx, s, conn.PgConn(), conn.PgConn().ExecParams(ctx, s.Text, values, nil, nil, nil))
}

// textFor returns the text of v for a parameter of that type.
func textFor(oid uint32, v model.SQLValue) []byte {
	if variant, ok := v.Variants[oid]; ok {
		return variant
	}
	if v.Raw && v.Data != nil && oid == pgtype.ByteaOID {
		return hex.AppendEncode([]byte(`\x`), v.Data)
	}
	return v.Data
}

// valueOverhead is what a value or a row counts beside its bytes, so that a result of empty values is bounded too.
const valueOverhead = 8

// overflowFrom is the size of a result from which its rows go to SQLStatement.Overflow. A shadow repeats no attempt with more.
const overflowFrom = 1 << 20

func readResult(ctx context.Context, s *model.SQLStatement, conn *pgconn.PgConn, rows *pgconn.ResultReader) (*model.SQLResult, error) {
	result, size := &model.SQLResult{}, 0
	for _, field := range rows.FieldDescriptions() {
		result.Columns = append(result.Columns, model.SQLColumn{Name: field.Name, Type: field.DataTypeOID})
	}
	var excess error
	for excess == nil && rows.NextRow() {
		if s.Overflow != nil && size > overflowFrom {
			excess = s.Overflow(ctx, rows.Values())
			continue
		}
		row := make([][]byte, len(rows.Values()))
		for i, value := range rows.Values() {
			row[i], size = bytes.Clone(value), size+len(value)+valueOverhead
		}
		result.Rows, size = append(result.Rows, row), size+valueOverhead
		if s.Overflow == nil && size > model.SQLPageBytes {
			excess = ErrResultTooLarge
		}
	}
	if excess != nil {
		_ = conn.Conn().Close() // reading the rest could take for ever
	}
	tag, err := rows.Close()
	if row, isHuge := errors.AsType[*pgproto3.ExceededMaxBodyLenErr](err); isHuge {
		excess = fmt.Errorf("a row has %d bytes, and may have %d MiB: select fewer columns, or a substring", row.ActualBodyLen, model.MaxSQLRow>>20)
	}
	if excess != nil {
		_ = conn.Close(context.Background())
		if s.Overflow == nil {
			return nil, ErrResultTooLarge
		}
		return nil, cmp.Or[error](ctx.Err(), overflowError{excess})
	}
	if err != nil {
		return nil, err
	}
	result.Count = tag.RowsAffected()
	return result, nil
}
