package attempt

import (
	"context"
	"sync"
	"sync/atomic"

	"parley/sdk/abi"
)

// Spans has the spans of one attempt. The host has one active span and each goroutine its own, so Spans tells the host before it matters.
type Spans struct {
	Start  func(name string) int32  // span_start
	End    func(number int32) int32 // span_end
	IsOver func() bool
	Fake   Telemetry // nil in a plugin

	Context atomic.Pointer[context.Context] // cached by NewContext

	mu        sync.Mutex // guards the rest
	active    int32      // of the host, if it is known
	hasActive bool
}

// Telemetry is the rest of the ABI's functions for spans and metrics.
type Telemetry interface {
	// Attribute is span_attribute.
	Attribute(span int32, key string, typ uint32, value string)
	// Set is span_set.
	Set(span int32, field uint32, text string)
	// Get is span_get.
	Get(span int32, field uint32) string
	// Event is span_event.
	Event(span int32, name string, attributes []byte, unixNano int64)
	// Link is span_link.
	Link(span int32, traceparent string, attributes []byte)
	// Record is metric_record.
	Record(kind uint32, name, amount string, attributes, details []byte)
}

// Package otel sets these.
var (
	// NewContext returns a context with the attempt's span and baggage.
	NewContext func(*Spans) context.Context
	// SpanOf returns the span of a context, or nil.
	SpanOf func(context.Context) *Span
)

// Span is an open or ended span. Number 0 is the attempt's.
type Span struct {
	Of     *Spans
	Number int32

	isPlain bool  // no context has it, since it is from Unit.Span
	outer   *Span // what its goroutine had open before
	depth   int   // of the list of outer spans
	ended   atomic.Bool
}

// maxDepth bounds the search for a goroutine's span in a handler that keeps thousands open. The host keeps fewer anyway.
const maxDepth = 256

// innermost returns the calling goroutine's latest open span, or nil.
func (t *Spans) innermost(onlyPlain bool) *Span {
	for s := currentScope().span; s != nil && s.Of == t; s = s.outer {
		if !s.ended.Load() && (s.isPlain || !onlyPlain) {
			return s
		}
	}
	return nil
}

// Active returns the span that the calling goroutine is in, or nil.
func (t *Spans) Active() *Span { return t.innermost(false) }

// Within returns the span that work belongs to whose context has that span, which may be nil. A context does not know of Unit.Span.
func (t *Spans) Within(ofContext *Span) *Span {
	if ofContext == nil || ofContext.Of != t || ofContext.Number == 0 {
		return t.innermost(true)
	}
	if plain := t.innermost(true); plain != nil && plain.isInside(ofContext) {
		return plain
	}
	return ofContext
}

func (s *Span) isInside(other *Span) bool {
	for s != nil && s != other {
		s = s.outer
	}
	return s != nil
}

// Activate gives the calling goroutine's span to the host's next calls and log lines.
func (t *Spans) Activate() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.activate(t.Active())
}

// activate reports false on a host that is too old. The caller holds mu.
func (t *Spans) activate(s *Span) bool {
	number := int32(0)
	if s != nil {
		number = s.Number
	}
	if !t.hasActive || t.active != number {
		t.active, t.hasActive = number, t.End(abi.ActivateSpan+number) == 0
	}
	return t.hasActive
}

// Open starts a child of parent, which may be nil, and makes it the calling goroutine's span.
func (t *Spans) Open(parent *Span, name string, isPlain bool) *Span {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.activate(parent)
	t.active = t.Start(name)
	s := &Span{Of: t, Number: t.active, isPlain: isPlain, outer: t.Active()}
	if s.outer != nil && s.outer.depth == maxDepth {
		s.outer = s.outer.outer
	}
	if s.outer != nil {
		s.depth = s.outer.depth + 1
	}
	next := currentScope()
	next.span = s
	next.enter()
	return s
}

// Fail gives s the status Error.
func (s *Span) Fail(description string) {
	s.Of.mu.Lock()
	defer s.Of.mu.Unlock()
	if s.Of.activate(s) {
		s.Of.Start(abi.FailSpanPrefix + description)
	}
}

// Close ends s.
func (s *Span) Close() {
	if s.ended.Swap(true) {
		return
	}
	t := s.Of
	t.mu.Lock()
	defer t.mu.Unlock()
	t.End(s.Number)
	t.hasActive = false
	t.activate(t.Active())
}

// IsOpen reports whether neither s nor its attempt has ended.
func (s *Span) IsOpen() bool { return !s.ended.Load() && !s.Of.IsOver() }

// Follow makes the span of ctx that of the calling goroutine, until leave is called.
func Follow(ctx context.Context) (leave func()) {
	var s *Span
	if SpanOf != nil {
		s = SpanOf(ctx)
	}
	if s == nil || s.Of.IsOver() {
		return func() {}
	}
	next := currentScope()
	next.span = nil
	if within := s.Of.Within(s); within != nil { // a copy, which stays active even if the span has ended
		next.span = &Span{Of: s.Of, Number: within.Number}
	}
	before := next.enter()
	return func() { setLabels(before) }
}

// PanicText describes the value of a panic without package fmt, which would make a small plugin much larger.
func PanicText(value any) string {
	switch v := value.(type) {
	case error:
		return "panic: " + v.Error()
	case string:
		return "panic: " + v
	}
	return "panic"
}
