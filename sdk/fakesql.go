//go:build !wasip1

package sdk

import (
	"errors"
	"strconv"

	"parley/sdk/abi"
)

func (f host) sqlDatabase(buf []byte) int32 { return fill(buf, f.Database) }
func (f host) sqlRead(buf []byte) int32     { return fill(buf, string(f.sqlOutcome)) }

func (f host) sqlRun(text string, params []byte) int32 {
	s := SQLStatement{Text: text}
	_, params = abi.CutWait(params)
	abi.ParseParams(params, func(value []byte, isBytes bool) {
		s.Params = append(s.Params, SQLParam{Data: value, IsBytes: isBytes})
	}, func(oid uint32, text []byte) {
		last := &s.Params[len(s.Params)-1]
		if last.Variants == nil {
			last.Variants = map[uint32][]byte{}
		}
		last.Variants[oid] = text
	})
	f.staged.Statements, f.sqlOutcome = append(f.staged.Statements, s), nil
	if f.SQL == nil {
		return int32(abi.ErrDenied)
	}
	result, err := f.SQL(s)
	if err != nil {
		const internalError = "XX000"
		failure := &SQLError{Code: internalError, Message: err.Error()}
		errors.As(err, &failure)
		f.addToOutcome([]byte(failure.Code), []byte(failure.Message))
		return int32(abi.ErrSQL)
	}
	if result == nil {
		result = &SQLResult{}
	}
	for _, column := range result.Columns {
		f.addToOutcome(append([]byte{}, column.Name...), strconv.AppendUint(nil, uint64(column.Type), 10))
	}
	f.addToOutcome(nil)
	for _, row := range result.Rows {
		if len(row) != len(result.Columns) {
			panic("sdk: Fake.SQL returned a row that does not have one value for each of its Columns")
		}
		f.addToOutcome(row...)
	}
	return int32(max(result.Count, len(result.Rows)))
}

func (f host) addToOutcome(values ...[]byte) {
	for _, value := range values {
		f.sqlOutcome = abi.AppendValue(f.sqlOutcome, value)
	}
}
