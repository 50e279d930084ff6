package sdk

import (
	"strconv"

	"parley/sdk/abi"
)

// SQLParam is the value of one parameter, in PostgreSQL's text form. A nil Data is NULL.
type SQLParam struct {
	Data    []byte
	IsBytes bool // a bytea parameter gets Data byte for byte
	// Variants replace Data if PostgreSQL infers one of these types for the parameter. The keys are type OIDs.
	Variants map[uint32][]byte
}

// SQLColumn describes one column of a result.
type SQLColumn struct {
	Name string
	Type uint32 // PostgreSQL's type OID
}

// SQLResult is the whole result of a statement. Values are in PostgreSQL's text form, and nil is NULL.
type SQLResult struct {
	Columns []SQLColumn
	Rows    [][][]byte
	Count   int // rows returned or affected
}

// SQLError is a statement that the database rejected. It wraps abi.ErrSQL.
type SQLError struct {
	Code    string // the SQLSTATE, such as 23505 for a duplicate key
	Message string
}

// Error returns the message and the code.
func (e *SQLError) Error() string { return e.Message + " (SQLSTATE " + e.Code + ")" }

// SQLState returns Code, as the errors of pgx and lib/pq do.
func (e *SQLError) SQLState() string { return e.Code }

// Unwrap returns abi.ErrSQL.
func (e *SQLError) Unwrap() error { return abi.ErrSQL }

// SQLStatement is a statement that a handler ran.
type SQLStatement struct {
	Text   string
	Params []SQLParam
}

// Database returns the NAME in the plugin's capability database:NAME, or "" if it has none.
func (u *Unit) Database() string {
	name, _ := u.text(host.sqlDatabase)
	return name
}

func paramList(params []SQLParam, withVariants bool) (list []byte) {
	for _, p := range params {
		if p.IsBytes {
			list = abi.AppendBytes(list, p.Data)
		} else {
			list = abi.AppendValue(list, p.Data)
		}
		if withVariants {
			for oid, text := range p.Variants {
				list = abi.AppendVariant(list, oid, text)
			}
		}
	}
	return list
}

// SQL runs one statement in the attempt's transaction, with params as $1, $2 and so on. The host commits that transaction with the unit.
// Most handlers use database/sql through package parley/sdk/sql instead.
//
// After an *SQLError the transaction cannot commit, unless the handler rolls back to a savepoint.
func (u *Unit) SQL(text string, params ...SQLParam) (*SQLResult, error) {
	var outcome []byte
	u.activateSpan()
	count := u.call(func(h host) int32 {
		count := h.sqlRun(text, paramList(params, true))
		// Hosts of release 0.3 do not support variants, and variants can push a large list over the size limit.
		if no := abi.Errno(count); no == abi.ErrInvalid || no == abi.ErrTooLarge {
			count = h.sqlRun(text, paramList(params, false))
		}
		outcome = make([]byte, max(h.sqlRead(nil), 0))
		h.sqlRead(outcome)
		return count
	})
	var values [][]byte
	abi.ParseValues(outcome, func(value []byte, _ bool) { values = append(values, value) })
	switch {
	case abi.Errno(count) == abi.ErrSQL:
		return nil, &SQLError{Code: string(values[0]), Message: string(values[1])}
	case count < 0:
		return nil, abi.Errno(count)
	}
	result := &SQLResult{Count: int(count)}
	for ; values[0] != nil; values = values[2:] {
		oid, _ := strconv.ParseUint(string(values[1]), 10, 32)
		result.Columns = append(result.Columns, SQLColumn{Name: string(values[0]), Type: uint32(oid)})
	}
	width := len(result.Columns)
	for values = values[1:]; len(values) > 0; values = values[width:] {
		result.Rows = append(result.Rows, values[:width:width])
	}
	return result, nil
}
