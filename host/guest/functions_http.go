package guest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/sdk/abi"
)

// callPrice is what starting a call costs in fuel, as a number of bytes copied.
const callPrice = 16 << 10

// httpStart starts a call and returns its number. The call runs beside the guest.
func httpStart(in *instance, a args) int64 {
	method, url, headers, body := a.view(), a.view(), a.view(), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	headSize := len(method) + len(url) + len(headers)
	if most := max(in.plugin.httpRules.Limits.Request, outbound.DefaultLimits.Request); headSize > most {
		return in.rejectRequest(fmt.Errorf("%w: the URL and headers have %d bytes, and may have %d; send the data in the body", outbound.ErrTooLarge, headSize, most))
	}
	pseudo, err := pseudoHeaders(headers)
	if err != nil {
		return in.rejectRequest(err)
	}
	if number, writes := pseudo[abi.HeaderWrite]; writes {
		return in.writeBody(in.session().Call(int(number)), body, pseudo[abi.HeaderWait])
	}
	if number, adjusts := pseudo[abi.HeaderCall]; adjusts {
		return in.adjustCall(in.session().Call(int(number)), pseudo)
	}
	req, err := in.newRequest(method, url, headers, len(body))
	switch length, uploads := pseudo[abi.HeaderUpload]; {
	case err != nil:
		return in.rejectRequest(err)
	case uploads && len(body) > 0:
		return in.rejectRequest(errUploadForm)
	case uploads:
		return in.startCall(headSize+outbound.UploadMemory, func() (*outbound.Call, error) { return in.http.Upload(req, length) })
	}
	return in.startCall(headSize+len(body), func() (*outbound.Call, error) {
		req.Body = slices.Clone(body)
		return in.http.Start(req)
	})
}

// startCall calls start once there is memory for the request, and returns the number of the call.
func (in *instance) startCall(memory int, start func() (*outbound.Call, error)) int64 {
	if memory = max(memory-smallBuffer, 0); memory > 0 {
		in.hold(memory)
	}
	in.http.TraceID = in.telemetry.traceOf(in.activeSpan())
	call, err := start()
	if err != nil {
		in.memory.countBuffers(-int64(memory))
		return in.rejectRequest(err)
	}
	in.requestMemory = append(in.requestMemory, memory)
	if outbound.ExceededLimit(in.exceededLimit) == abi.LimitOpen { // the guest has waited for its turn
		in.exceededLimit = nil
	}
	call.SetSpan(in.activeSpan())
	return int64(call.Number())
}

// rejectRequest keeps err as the error of call 0, and returns its code.
func (in *instance) rejectRequest(err error) int64 {
	if stopped, ok := errors.AsType[*outbound.StoppedError](err); ok {
		panic(stopped)
	}
	in.startError = err
	return in.httpFailed(err)
}

// newRequest copies a request without its body out of the guest's memory, unless it is already over the limits.
func (in *instance) newRequest(method, url, headers []byte, bodySize int) (*model.HTTPRequest, error) {
	in.charge(callPrice + bodySize)
	if err := in.session().CheckSize(len(method) + len(url) + len(headers) + bodySize); err != nil {
		return nil, err
	}
	req, err := outbound.NewRequest(string(method), string(url), nil)
	if err != nil {
		return nil, err
	}
	wellFormed := abi.ParseProperties(headers, func(name, value []byte) {
		if err == nil && !isPseudoHeader(name) {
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
		in.http = outbound.NewSession(context.WithoutCancel(in.parent), in.plugin.opts.HTTP, &in.plugin.httpRules, in.inv, in.redact)
		in.http.Memory = in.backgroundAccount()
	}
	return in.http
}

func (in *instance) redact(text string) string { return in.secrets.hide(text, false, false) }

// httpFailed notes why a call failed, and returns the code for it.
func (in *instance) httpFailed(err error) int64 {
	in.said = in.redact(err.Error())
	if errors.Is(err, outbound.ErrTooLarge) || outbound.ExceededLimit(err) != "" {
		in.exceededLimit = err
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
func httpWait(in *instance, a args) int64 {
	call, ms := in.openCall(&a), a.i64()
	if call == nil {
		return int64(abi.ErrIndex)
	}
	select {
	case errand := <-in.errands: // a guest that only polls never blocks
		errand()
	default:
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
	if call.Streams() || ms > 0 {
		in.awaitHTTP(ms, in.http.Finished())
	} else {
		in.awaitHTTP(ms, call.Done())
	}
}

// awaitHTTP blocks until woken receives, for at most ms if that is positive.
func (in *instance) awaitHTTP(ms int64, woken <-chan struct{}) {
	wait := in.plugin.opts.Limits.Time
	if ms > 0 {
		wait = time.Duration(min(ms, wait.Milliseconds())) * time.Millisecond
	}
	in.ticks += int64(in.block(wait, woken))
}

// httpRead returns a part of a call's outcome. Call 0 has the error of the last request that was rejected.
func httpRead(in *instance, a args) int64 {
	ofStart := uint32(a.rest[0]) == 0
	call, part, buf := in.openCall(&a), a.u32(), a.buf()
	ofError := part == abi.PartError || part == abi.PartLimit
	switch {
	case a.err != 0:
		return int64(a.err)
	case part > abi.PartEncoded:
		return int64(abi.ErrField)
	case ofStart && ofError:
		return fill(in, buf, in.errorPart(part, in.startError))
	case call == nil:
		return int64(abi.ErrIndex)
	case part == abi.PartChunk:
		in.hostCalls--
		return fill(in, buf, in.http.Chunk(call, len(buf)))
	case part == abi.PartHeaders && call.Head() != nil:
		return fill(in, buf, in.headerList(call.Head().Header))
	case part == abi.PartEncoded && call.Head() != nil:
		return fill(in, buf, in.headerList(call.Head().Encoded))
	}
	resp, err := in.http.Poll(call)
	switch {
	case ofError && err != nil:
		return fill(in, buf, in.errorPart(part, err))
	case resp == nil:
		return int64(abi.ErrNotFound)
	case part == abi.PartHeaders:
		return fill(in, buf, in.headerList(resp.Header))
	case part == abi.PartEncoded:
		return fill(in, buf, in.headerList(resp.Encoded))
	case part == abi.PartTrailers:
		return fill(in, buf, in.headerList(resp.Trailer))
	case part == abi.PartBody && resp.Offset > 0:
		return int64(abi.ErrNotFound)
	case part == abi.PartBody:
		return fill(in, buf, resp.Body)
	}
	return 0
}

func (in *instance) errorPart(part uint32, err error) string {
	if err == nil || part == abi.PartLimit {
		return outbound.ExceededLimit(err)
	}
	return in.redact(err.Error())
}

func (in *instance) headerList(header http.Header) (list []byte) {
	for _, name := range slices.Sorted(maps.Keys(header)) {
		for _, value := range header[name] {
			list = abi.AppendProperty(list, name, value)
		}
	}
	in.charge(len(list) * bytesPerUnit) // the list is built from many small pieces
	return list
}

// httpClose cancels a call and frees its response.
func httpClose(in *instance, a args) int64 {
	call := in.openCall(&a)
	if call == nil {
		return int64(abi.ErrIndex)
	}
	in.http.Close(call)
	in.memory.countBuffers(-int64(in.requestMemory[call.Number()-1]))
	return 0
}

// keyPrice is what hashing a key costs in fuel, as a number of bytes copied.
const keyPrice = 4 << 10

// messageKey returns the idempotency key for an action of a message.
func messageKey(in *instance, a args) int64 {
	m, label, buf := in.message(&a), a.name(), a.buf()
	if a.err != 0 {
		return int64(a.err)
	}
	in.charge(keyPrice + len(label)*bytesPerUnit)
	return fill(in, buf, model.IdempotencyKey(in.inv.Namespace, m.UID(m.queue), label))
}

// postpone makes the rollback that the handler is about to return a postponement.
func postpone(in *instance, a args) int64 {
	pause := a.span()
	if a.err != 0 {
		return int64(a.err)
	}
	in.postponed, in.pause = true, pause
	return 0
}
