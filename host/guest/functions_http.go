package guest

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tetratelabs/wazero/api"

	"parley/broker"
	"parley/host"
	"parley/host/outbound"
	"parley/sdk/abi"
)

// callPrice is what starting a call costs in fuel, as a number of bytes copied.
const callPrice = 16 << 10

// httpStart starts a call and returns its number. The call runs beside the guest.
func httpStart(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
	method, url, headers, body := a.view(), a.view(), a.view(), a.view()
	if a.err != 0 {
		return int64(a.err)
	}
	in.charge(callPrice)
	req, err := in.newRequest(method, url, headers, body)
	var call *outbound.Call
	if err == nil {
		call, err = in.session().Start(req)
	}
	var stopped *outbound.StoppedError
	switch {
	case errors.As(err, &stopped):
		panic(stopped)
	case err != nil:
		no := in.httpFailed(err)
		in.startError = in.said
		return no
	}
	if strings.Contains(in.exceededLimit, "limits.http_open") { // the guest has waited for its turn
		in.exceededLimit = ""
	}
	call.SetSpan(in.activeSpan())
	return int64(call.Number())
}

// newRequest copies a request out of the guest's memory, unless it is already over the limits.
func (in *instance) newRequest(method, url, headers, body []byte) (*host.HTTPRequest, error) {
	if err := in.plugin.httpRules.Limits.CheckRequest(len(method) + len(url) + len(headers) + len(body)); err != nil {
		return nil, err
	}
	req, err := outbound.NewRequest(string(method), string(url), slices.Clone(body))
	if err != nil {
		return nil, err
	}
	wellFormed := abi.ParseProperties(headers, func(name, value []byte) {
		if err == nil {
			err = outbound.AddHeader(req, string(name), string(value))
		}
	})
	if !wellFormed {
		return nil, errHeaderList
	}
	return req, err
}

var errHeaderList = errors.New("invalid request: the headers are not a property list")

func (in *instance) session() *outbound.Session {
	if in.http == nil {
		rules := in.plugin.httpRules
		rules.LimitUnread = in.plugin.opts.Limits.HTTP.Response == 0
		in.http = outbound.NewSession(context.WithoutCancel(in.parent), in.plugin.opts.HTTP, &rules, in.inv, in.redact)
	}
	return in.http
}

func (in *instance) redact(text string) string { return in.secrets.hide(text, false, false) }

// httpFailed notes why a call failed, and returns the code for it.
func (in *instance) httpFailed(err error) int64 {
	in.said = in.redact(err.Error())
	if errors.Is(err, outbound.ErrTooLarge) || strings.Contains(in.said, "limits.http_time") {
		in.exceededLimit = in.said
	}
	var missing *outbound.MissingGrantError
	switch {
	case errors.As(err, &missing):
		in.denied = ToHTTP + Capability(missing.Origin)
		return int64(abi.ErrDenied)
	case errors.Is(err, outbound.ErrDenied):
		in.deniedAddress = in.said
		return int64(abi.ErrDenied)
	case errors.Is(err, outbound.ErrTooLarge):
		return int64(abi.ErrTooLarge)
	case errors.Is(err, outbound.ErrUnreachable):
		return int64(abi.ErrUnreachable)
	case errors.Is(err, outbound.ErrNoResponse):
		return int64(abi.ErrNoAnswer)
	}
	return int64(abi.ErrInvalid)
}

// openCall reads the number of a call, and returns nil if there is none.
func (in *instance) openCall(a *args) *outbound.Call {
	number := int32(a.u32())
	if in.http == nil {
		return nil
	}
	return in.http.Call(int(number))
}

// httpWait returns the status of a call, or 0 when the wait is over or another call has finished.
func httpWait(in *instance, _ api.Memory, stack []uint64) int64 {
	a := args{in: in, rest: stack}
	call, ms := in.openCall(&a), a.i64()
	if call == nil {
		return int64(abi.ErrIndex)
	}
	resp, err := in.http.Next(call)
	waits := resp == nil && err == nil && ms != 0
	if waits || call.Streams() { // a guest that waits does not spin, and the server decides how many chunks there are
		in.hostCalls--
	}
	for waits {
		in.awaitCall(call, ms)
		resp, err = in.http.Next(call)
		waits = resp == nil && err == nil && ms < 0 && call.Streams()
	}
	switch {
	case err != nil:
		return in.httpFailed(err)
	case resp == nil:
		return 0
	}
	return int64(resp.Status)
}

// awaitCall blocks for ms, or with a negative ms until call has finished. Unlike a wait for the broker, all of it counts as the
// guest's time.
func (in *instance) awaitCall(call *outbound.Call, ms int64) {
	wait, woken := in.plugin.opts.Limits.Time, call.Done()
	if call.Streams() {
		woken = in.http.Finished()
	}
	if ms > 0 {
		wait, woken = time.Duration(min(ms, wait.Milliseconds()))*time.Millisecond, in.http.Finished()
	}
	in.ticks += int64(in.block(wait, woken))
}

// httpRead returns a part of a call's outcome. Call 0 has the error text of the last http_start that failed.
func httpRead(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
	ofStart := uint32(stack[0]) == 0
	call, part, buf := in.openCall(&a), a.u32(), a.buf()
	switch {
	case a.err != 0:
		return int64(a.err)
	case part > abi.PartChunk:
		return int64(abi.ErrField)
	case ofStart && part == abi.PartError:
		return fill(in, buf, in.startError)
	case call == nil:
		return int64(abi.ErrIndex)
	case part == abi.PartChunk:
		in.hostCalls--
		return fill(in, buf, in.http.Chunk(call, len(buf)))
	case part == abi.PartHeaders && call.Head() != nil:
		return fill(in, buf, in.headerList(call.Head()))
	}
	resp, err := in.http.Poll(call)
	switch {
	case part == abi.PartError && err != nil:
		return fill(in, buf, in.redact(err.Error()))
	case resp == nil:
		return int64(abi.ErrNotFound)
	case part == abi.PartHeaders:
		return fill(in, buf, in.headerList(resp))
	case part == abi.PartBody && resp.Offset > 0:
		return int64(abi.ErrNotFound)
	case part == abi.PartBody:
		return fill(in, buf, resp.Body)
	}
	return 0
}

func (in *instance) headerList(resp *host.HTTPResponse) (list []byte) {
	for _, name := range slices.Sorted(maps.Keys(resp.Header)) {
		for _, value := range resp.Header[name] {
			list = abi.AppendProperty(list, name, value)
		}
	}
	in.charge(len(list) * bytesPerUnit) // the list is built from many small pieces
	return list
}

// httpClose cancels a call and frees its response.
func httpClose(in *instance, _ api.Memory, stack []uint64) int64 {
	call := in.openCall(&args{in: in, rest: stack})
	if call == nil {
		return int64(abi.ErrIndex)
	}
	in.http.Close(call)
	return 0
}

// keyPrice is what hashing a key costs in fuel, as a number of bytes copied.
const keyPrice = 4 << 10

// messageKey returns the idempotency key for an action of a message.
func messageKey(in *instance, mem api.Memory, stack []uint64) int64 {
	a := args{in: in, mem: mem, rest: stack}
	m, label, buf := in.message(&a), a.name(), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	in.charge(keyPrice + len(label)*bytesPerUnit)
	return fill(in, buf, broker.IdempotencyKey(in.inv.Namespace, m.UID(m.queue), label))
}

// postpone makes the rollback that the handler is about to return a postponement.
func postpone(in *instance, _ api.Memory, stack []uint64) int64 {
	a := args{in: in, rest: stack}
	pause := a.span()
	if a.err != 0 {
		return int64(a.err)
	}
	in.postponed, in.pause = true, pause
	return 0
}
