package tracing

import (
	"context"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/trace"

	"parley/host"
)

// This file sends spans and metrics to the providers of an embedding program.
//
// A TracerProvider chooses span ids and makes sampling decisions itself. So a span is started as soon as a message or a handler's context needs
// its id, and is completed later like all others. An attempt cannot link to the previous attempt, because that span's id cannot be computed.

var (
	_ host.ContextCarrier = (*attempt)(nil)
	_ host.ContextCarrier = (*untraced)(nil)
	_ host.LateSpanIDs    = (*attempt)(nil)
)

// startLive starts a span of Options.TracerProvider. An invalid parent makes it a root.
func (t *Pipeline) startLive(parent trace.SpanContext, name string, kind trace.SpanKind, at time.Time, more ...trace.SpanStartOption) trace.Span {
	ctx := trace.ContextWithSpanContext(context.Background(), parent)
	_, live := t.tracer.Start(ctx, clean(name), append(more, trace.WithSpanKind(kind), trace.WithTimestamp(at))...)
	return live
}

// startLiveIn is startLive for a span that a library in a guest has made.
func (t *Pipeline) startLiveIn(library instrumentation.Scope, parent trace.SpanContext, name string, kind trace.SpanKind, at time.Time) trace.Span {
	tracer := t.tracer
	if library.Name != "" && t.libraries.label("", library.Name+" "+library.Version) != otherReason { // a provider keeps each tracer for ever
		tracer = t.opt.TracerProvider.Tracer(library.Name, trace.WithInstrumentationVersion(library.Version))
	}
	_, live := tracer.Start(trace.ContextWithSpanContext(context.Background(), parent), clean(name), trace.WithSpanKind(kind), trace.WithTimestamp(at))
	return live
}

// endLive completes the provider's span with what s has collected.
func (s *span) endLive() {
	s.live.SetName(s.name)
	s.live.SetAttributes(s.attributes...)
	for _, l := range s.links {
		s.live.AddLink(trace.Link{SpanContext: l.SpanContext, Attributes: l.Attributes})
	}
	for _, e := range s.events {
		s.live.AddEvent(e.Name, trace.WithTimestamp(e.Time), trace.WithAttributes(e.Attributes...))
	}
	s.live.SetStatus(s.status.Code, s.status.Description)
	s.live.End(trace.WithTimestamp(s.end))
}

// placeLive is place with a TracerProvider.
func (at *attempt) placeLive() {
	// A sampler draws anew for a root, so an attempt becomes the child of its predecessor where only that makes it inherit the decision.
	parent, predecessor := at.parentOf(at.number), at.predecessor(at.number)
	inherits := !parent.IsValid() && predecessor.IsValid()
	if inherits && !predecessor.IsSampled() {
		parent = predecessor
	}
	at.startProcess(parent)
	if inherits && predecessor.IsSampled() && !at.traced {
		at.startProcess(predecessor)
	}
	if at.parent.IsValid() {
		at.links = nil
	}
}

// startProcess starts the attempt's span in Options.TracerProvider.
func (at *attempt) startProcess(parent trace.SpanContext) {
	at.parent = parent
	at.live = at.t.startLive(parent, "process "+at.queue, trace.SpanKindConsumer, at.start, trace.WithAttributes(system, attr.Destination.String(clean(at.queue))))
	at.context, at.traced = at.live.SpanContext(), at.live.IsRecording()
}

// AssignsSpanIDs implements host.LateSpanIDs.
func (at *attempt) AssignsSpanIDs() bool { return at.live != nil }

// Context implements host.ContextCarrier.
func (at *attempt) Context(ctx context.Context) context.Context {
	if at.baggage != "" {
		bag, _ := baggage.Parse(at.baggage) // identify has checked it
		ctx = baggage.ContextWithBaggage(ctx, bag)
	}
	if at.live != nil {
		return trace.ContextWithSpan(ctx, at.live)
	}
	return trace.ContextWithSpanContext(ctx, at.context)
}

// Context implements host.ContextCarrier.
func (u *untraced) Context(ctx context.Context) context.Context {
	if !u.t.traces {
		return ctx
	}
	return u.attempt().Context(ctx)
}

// mirror registers the counters and histograms of c with a caller's meter, which cannot be given a producer.
func (c *counted) mirror(meter metric.Meter) error {
	for _, f := range c.counters() {
		instrument, err := meter.Int64Counter(f.name, metric.WithDescription(f.what), metric.WithUnit(f.unit))
		if err != nil {
			return err
		}
		f.create = func(set attribute.Set) *counter {
			options := []metric.AddOption{metric.WithAttributeSet(set)}
			instrument.Add(context.Background(), 0, options...)
			return &counter{mirror: func(n int64) { instrument.Add(context.Background(), n, options...) }}
		}
	}
	for _, f := range c.histograms() {
		create := f.create
		instrument, err := meter.Float64Histogram(f.name, metric.WithDescription(f.what), metric.WithUnit("s"),
			metric.WithExplicitBucketBoundaries(create(*attribute.EmptySet()).bounds...))
		if err != nil {
			return err
		}
		f.create = func(set attribute.Set) *histogram {
			h, options := create(set), []metric.RecordOption{metric.WithAttributeSet(set)}
			h.mirror = func(d time.Duration, span trace.SpanContext) {
				instrument.Record(trace.ContextWithSpanContext(context.Background(), span), d.Seconds(), options...)
			}
			return h
		}
	}
	return nil
}
