//go:build !parley_otel_too_old

package otel

import (
	"context"
	"sync/atomic"

	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"parley/sdk/abi"
	"parley/sdk/internal/attempt"
)

func init() {
	attempt.NewContext = newContext
	attempt.SpanOf = func(ctx context.Context) *attempt.Span {
		if s, ok := trace.SpanFromContext(ctx).(*span); ok {
			return s.handle
		}
		return nil
	}
}

// ownTracerProvider returns the global provider if the plugin has set one, or nil.
var ownTracerProvider = func() trace.TracerProvider { return nil }

// latestSpans are those of the latest attempt that has used the API.
var latestSpans atomic.Pointer[attempt.Spans]

type spansKey struct{}

func newContext(spans *attempt.Spans) context.Context {
	if known := spans.Context.Load(); known != nil {
		return *known
	}
	ctx := context.WithValue(context.Background(), spansKey{}, spans)
	if spans.IsOver() {
		return ctx
	}
	if ownTracerProvider() == nil { // its sampler would otherwise follow the host's
		ctx = trace.ContextWithSpan(ctx, &span{handle: &attempt.Span{Of: spans}})
	}
	if bag, _ := baggage.Parse(hostOf(spans).Get(0, abi.SpanBaggage)); bag.Len() > 0 { // the attempt's span shows a malformed one
		ctx = baggage.ContextWithBaggage(ctx, bag)
	}
	spans.Context.Store(&ctx)
	latestSpans.Store(spans)
	return ctx
}

// spansOf returns those of the attempt of ctx if that still runs, or else of the running one. It returns nil if nothing is to be recorded.
func spansOf(ctx context.Context) *attempt.Spans {
	if attempt.IsMuted() {
		return nil
	}
	if spans, ok := ctx.Value(spansKey{}).(*attempt.Spans); ok && !spans.IsOver() {
		return spans
	}
	if u := runningUnit(); u != nil {
		return u.Context().Value(spansKey{}).(*attempt.Spans)
	}
	return nil
}

type tracerProvider struct{ noop.TracerProvider }

func (tracerProvider) Tracer(name string, options ...trace.TracerOption) trace.Tracer {
	config := trace.NewTracerConfig(options...)
	return &tracer{name: name, version: config.InstrumentationVersion(), options: options}
}

type tracer struct {
	noop.Tracer
	name, version string
	options       []trace.TracerOption
}

func (t *tracer) Start(ctx context.Context, name string, options ...trace.SpanStartOption) (context.Context, trace.Span) {
	if own := ownTracerProvider(); own != nil { // the API would have given it this tracer, had it come first
		return own.Tracer(t.name, t.options...).Start(ctx, name, options...)
	}
	if ctx == nil {
		ctx = context.Background()
	}
	spans := spansOf(ctx)
	if spans == nil {
		return t.Tracer.Start(ctx, name, options...)
	}
	config := trace.NewSpanStartConfig(options...)
	var parent *attempt.Span
	if !config.NewRoot() {
		parent = spans.Within(attempt.SpanOf(ctx))
	}
	s := &span{handle: spans.Open(parent, name, false)}
	if config.NewRoot() {
		s.set(abi.SpanParent, "")
	} else if attempt.SpanOf(ctx) == nil {
		if remote := trace.SpanContextFromContext(ctx); remote.IsValid() {
			s.set(abi.SpanParent, traceparent(remote))
		}
	}
	s.set(abi.SpanScope, t.name)
	if t.version != "" {
		s.set(abi.SpanScopeVersion, t.version)
	}
	if kind := trace.ValidateSpanKind(config.SpanKind()); kind != trace.SpanKindInternal {
		s.set(abi.SpanKind, kind.String())
	}
	if at := config.Timestamp(); !at.IsZero() {
		s.set(abi.SpanStartTime, formatInteger(at.UnixNano()))
	}
	s.SetAttributes(config.Attributes()...)
	for _, link := range config.Links() {
		s.AddLink(link)
	}
	return trace.ContextWithSpan(ctx, s), s
}
