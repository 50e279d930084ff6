package guest

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/internal/text/limittext"
	"parley/sdk/abi"
)

// maxSQLParams is PostgreSQL's limit on the parameters of a statement.
const maxSQLParams = 65535

// statementCopies counts the host's copy of a statement, and the driver's, in which bytes take twice their size.
const statementCopies = 3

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
func sqlDatabase(in *instance, a args) int64 {
	buf := a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	return fill(in, buf, DatabaseOf(in.plugin.opts.Capabilities))
}

// sqlRun runs a statement in the attempt's transaction, and returns its row count.
func sqlRun(in *instance, a args) int64 {
	text, params := a.view(), a.view()
	waitMS, params := abi.CutWait(params)
	if in.statement != nil {
		if a.err != 0 || len(text)+len(params) > 0 {
			in.said = "another statement is still running"
			return int64(abi.ErrInvalid)
		}
		in.hostCalls-- // a guest that waits does not spin
		return in.finishStatement(waitMS)
	}
	in.dropSQLOutcome()
	if a.err != 0 {
		return int64(a.err)
	}
	if o := &in.plugin.opts; in.inv.SQL == nil || o.Confined && DatabaseOf(o.Capabilities) == "" {
		in.denied = ToDatabase + "NAME"
		return int64(abi.ErrDenied)
	}
	if size := len(text) + len(params); size > smallBuffer && size <= model.MaxSQLRow {
		in.hold(statementCopies * size)
		defer in.releaseAfterStatement(statementCopies * size)
	}
	statement, no := in.newStatement(text, params)
	if no != 0 {
		return int64(no)
	}
	in.charge(callPrice)
	in.startStatement(statement)
	return in.finishStatement(waitMS)
}

// finishStatement waits for the running statement, and returns the result of sql_run.
func (in *instance) finishStatement(waitMS int64) int64 {
	if !in.awaitStatement(waitMS) {
		return int64(abi.ErrNoAnswer)
	}
	result, err := in.statement.result, in.statement.err
	in.endStatement()
	if waitMS == 0 && err != nil {
		const queryCanceled = "57014"
		err = &model.SQLError{State: queryCanceled, Text: "the handler cancelled the statement"}
	}
	if failure, ok := errors.AsType[*model.SQLError](err); ok {
		in.said = in.redact(failure.Error())
		in.dropSQLOutcome()
		in.sqlOutcome.head = abi.AppendValue(abi.AppendValue(nil, []byte(failure.State)), []byte(failure.Text))
		return int64(abi.ErrSQL)
	}
	if err != nil {
		panic(&outbound.StoppedError{Err: err})
	}
	in.sqlOutcome.head = encodeResult(result)
	if size := len(in.sqlOutcome.head); size > smallBuffer {
		in.hold(size)
		in.sqlOutcome.held = size
	}
	in.charge(in.sqlOutcome.size())
	return min(result.Count, 1<<31-1)
}

// newStatement copies a statement out of the guest's memory. One that could end the transaction stops the guest.
func (in *instance) newStatement(text, params []byte) (*model.SQLStatement, abi.Errno) {
	if size := len(text) + len(params); size > model.MaxSQLRow {
		in.said = fmt.Sprintf("the statement with its parameters has %d bytes, and may have at most %d MiB; split it", size, model.MaxSQLRow>>20)
		return nil, abi.ErrTooLarge
	}
	s := &model.SQLStatement{Text: string(text), Redact: in.redact, Span: in.activeSpan(), Overflow: in.backgroundAccount().keepRow}
	if err := model.CheckSQL(s.Text); err != nil {
		panic(&outbound.StoppedError{Err: err})
	}
	wellFormed := abi.ParseParams(slices.Clone(params), func(value []byte, isBytes bool) {
		if len(s.Params) <= maxSQLParams {
			s.Params = append(s.Params, model.SQLValue{Data: value, Raw: isBytes})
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

// encodeResult returns a value list: the name and type of each column, a NULL, and then the rows.
func encodeResult(r *model.SQLResult) (list []byte) {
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
func sqlRead(in *instance, a args) int64 {
	buf := a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	size := in.sqlOutcome.size()
	if size <= len(buf) {
		buf = buf[fill(in, buf, in.sqlOutcome.head):]
		for _, block := range in.sqlOutcome.rest {
			buf = buf[copy(buf, block):]
			in.pay(len(block))
		}
	}
	return int64(size)
}

// sqlOutcome is the value list that sql_read returns.
type sqlOutcome struct {
	head     []byte
	held     int      // bytes that the account has for head
	rest     [][]byte // blocks with the further rows of a large result
	restSize int
}

func (o *sqlOutcome) size() int { return len(o.head) + o.restSize }

func (in *instance) dropSQLOutcome() {
	in.blocks.put(in.sqlOutcome.rest...)
	in.memory.countBuffers(-int64(in.sqlOutcome.held))
	in.sqlOutcome = sqlOutcome{}
}

// maxSQLOutcome keeps the length of a result within that of the ABI.
const maxSQLOutcome = 1 << 30

// keepRow adds a row to the outcome. It runs on the statement's goroutine, while the guest waits.
func (a backgroundAccount) keepRow(ctx context.Context, row [][]byte) error {
	for _, value := range row {
		length := int32(len(value))
		if value == nil {
			length = -1
		}
		if err := a.keepBytes(ctx, binary.LittleEndian.AppendUint32(make([]byte, 0, 4), uint32(length))); err != nil {
			return err
		}
		if err := a.keepBytes(ctx, value); err != nil {
			return err
		}
	}
	// The guest needs room for a copy, and to work on it.
	switch size, memory := int64(a.in.sqlOutcome.restSize), a.in.plugin.opts.Limits.Memory; {
	case size > maxSQLOutcome:
		return fmt.Errorf("it exceeds %s: read it in pages with LIMIT", mebibytes(maxSQLOutcome))
	case size > max(memory/2, model.SQLPageBytes):
		return fmt.Errorf("it exceeds half of the plugin's %s of memory: read it in pages with LIMIT, or %s", mebibytes(memory), limittext.RaiseSize("memory", memory))
	}
	return nil
}

func (a backgroundAccount) keepBytes(ctx context.Context, data []byte) error {
	for o := &a.in.sqlOutcome; len(data) > 0; {
		if o.restSize%blockSize == 0 {
			block, err := a.in.blocks.take(func(n int) error { return a.Hold(ctx, n) })
			if err != nil {
				return err
			}
			o.rest = append(o.rest, block)
		}
		last := &o.rest[len(o.rest)-1]
		n := min(len(data), blockSize-len(*last))
		*last, data, o.restSize = append(*last, data[:n]...), data[n:], o.restSize+n
	}
	return nil
}
