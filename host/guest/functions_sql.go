package guest

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tetratelabs/wazero/api"

	"parley/host"
	"parley/host/outbound"
	"parley/sdk/abi"
)

// maxSQLParams is PostgreSQL's limit on the parameters of a statement.
const maxSQLParams = 65535

// DatabaseOf returns the name of the database that the capabilities grant, or "".
func DatabaseOf[C ~string](capabilities []C) string {
	for _, c := range capabilities {
		if name, ok := strings.CutPrefix(string(c), string(ToDatabase)); ok {
			return name
		}
	}
	return ""
}

// sqlDatabase returns the name of the plugin's database.
func sqlDatabase(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
	buf := a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	return fill(in, buf, DatabaseOf(in.plugin.opts.Capabilities))
}

// sqlRun runs a statement in the attempt's transaction, and returns its row count.
func sqlRun(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
	text, params := a.view(), a.view()
	in.sqlOutcome = nil
	if a.err != 0 {
		return int64(a.err)
	}
	if o := &in.plugin.opts; in.inv.SQL == nil || o.Confined && DatabaseOf(o.Capabilities) == "" {
		in.denied = ToDatabase + "NAME"
		return int64(abi.ErrDenied)
	}
	statement, no := in.newStatement(text, params)
	if no != 0 {
		return int64(no)
	}
	in.charge(callPrice)
	result, err := in.query(statement)
	if failure, ok := errors.AsType[*host.SQLError](err); ok {
		in.said = in.redact(failure.Error())
		in.sqlOutcome = abi.AppendValue(abi.AppendValue(nil, []byte(failure.State)), []byte(failure.Text))
		return int64(abi.ErrSQL)
	}
	if err != nil {
		panic(&outbound.StoppedError{Err: err})
	}
	in.sqlOutcome = encodeResult(result)
	in.charge(len(in.sqlOutcome))
	return min(result.Count, 1<<31-1)
}

// newStatement copies a statement out of the guest's memory. One that could end the transaction stops the guest.
func (in *instance) newStatement(text, params []byte) (*host.SQLStatement, abi.Errno) {
	if len(text)+len(params) > host.MaxSQLResult {
		in.said = fmt.Sprintf("a statement with its parameters may have at most %d MiB", host.MaxSQLResult>>20)
		return nil, abi.ErrTooLarge
	}
	s := &host.SQLStatement{Text: string(text), Redact: in.redact, Span: in.activeSpan()}
	if err := host.CheckSQL(s.Text); err != nil {
		panic(&outbound.StoppedError{Err: err})
	}
	wellFormed := abi.ParseParams(slices.Clone(params), func(value []byte, isBytes bool) {
		if len(s.Params) <= maxSQLParams {
			s.Params = append(s.Params, host.SQLValue{Data: value, Raw: isBytes})
		}
	}, func(oid uint32, text []byte) {
		last := &s.Params[len(s.Params)-1]
		if last.Variants == nil {
			last.Variants = map[uint32][]byte{}
		}
		last.Variants[oid] = text
	})
	switch {
	case !wellFormed:
		in.said = "the parameters are not a value list"
		return nil, abi.ErrInvalid
	case len(s.Params) > maxSQLParams:
		in.said = fmt.Sprintf("a statement may have at most %d parameters; pass an array", maxSQLParams)
		return nil, abi.ErrTooLarge
	}
	return s, 0
}

// query runs a statement. The wait counts as the guest's time, but releases its processor. If the guest is stopped, so is the statement.
func (in *instance) query(s *host.SQLStatement) (result *host.SQLResult, err error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(in.parent))
	done, sql := make(chan struct{}), in.inv.SQL
	go func() {
		defer close(done)
		result, err = sql.Query(ctx, s)
	}()
	defer func() {
		cancel()
		<-done
	}()
	for in.inStatement = true; in.inStatement; {
		in.ticks += int64(in.block(in.plugin.opts.Limits.Time, done))
		select {
		case <-done:
			in.inStatement = false
		default:
		}
	}
	return result, err
}

// encodeResult returns a value list: the name and type of each column, a NULL, and then the rows.
func encodeResult(r *host.SQLResult) (list []byte) {
	for _, column := range r.Columns {
		list = abi.AppendValue(list, append([]byte{}, column.Name...))
		list = abi.AppendValue(list, strconv.AppendUint(nil, uint64(column.Type), 10))
	}
	list = abi.AppendValue(list, nil)
	for _, row := range r.Rows {
		for _, value := range row {
			list = abi.AppendValue(list, value)
		}
	}
	return list
}

// sqlRead returns the result or the error of the last statement.
func sqlRead(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
	buf := a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	return fill(in, buf, in.sqlOutcome)
}
