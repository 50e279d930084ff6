package sdk

import (
	"context"
	"runtime"

	"parley/sdk/internal/attempt"
)

// Context has the attempt's span and the baggage of its messages, for the OpenTelemetry API:
//
//	trace.SpanFromContext(u.Context()).SetAttributes(attribute.String("customer", id))
//
// It is never cancelled. In a plugin that does not import that API, it is empty.
func (u *Unit) Context() context.Context {
	if attempt.NewContext == nil {
		return context.Background()
	}
	return attempt.NewContext(u.ownSpans())
}

// Span starts a span and returns the function that ends it. Until then, the spans, HTTP calls, SQL statements and log lines of this goroutine,
// and of those that it starts, belong to the span. If end is deferred, a panic gives the span the status Error.
func (u *Unit) Span(name string) (end func()) {
	if attempt.IsMuted() {
		return func() {}
	}
	spans := u.ownSpans()
	span := spans.Open(spans.Active(), name, true)
	return func() {
		value := recover()
		if value != nil {
			span.Fail(attempt.PanicText(value))
		}
		span.Close()
		if value != nil {
			panic(value)
		}
	}
}

func (u *Unit) ownSpans() *attempt.Spans {
	if !u.life.enter() {
		return u.newSpans() // they reach no host
	}
	defer u.life.leave()
	if u.buf.spans == nil {
		u.buf.spans = u.newSpans()
	}
	return u.buf.spans.(*attempt.Spans)
}

func (u *Unit) newSpans() *attempt.Spans {
	return &attempt.Spans{
		Start:  func(name string) int32 { return u.call(func(h host) int32 { return h.spanStart(name) }) },
		End:    func(number int32) int32 { return u.call(func(h host) int32 { return h.spanEnd(number) }) },
		IsOver: func() bool { return u.call(func(host) int32 { return 0 }) < 0 },
		Fake:   u.fakeTelemetry(),
	}
}

// activateSpan gives the calling goroutine's span to the host's next call or log line.
func (u *Unit) activateSpan() {
	// WebAssembly needs no lock for this check. It is inlined, because a call costs a short handler a twentieth of its time.
	if runtime.GOARCH != "wasm" || u.buf.spans != nil {
		u.activateIfRunning()
	}
}

func (u *Unit) activateIfRunning() {
	if !u.life.enter() {
		return
	}
	spans := u.buf.spans
	u.life.leave()
	if spans != nil {
		spans.Activate()
	}
}
