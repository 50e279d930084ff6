package tracing

import (
	"cmp"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

// span is a finished span in the form that exporters take. It is built in one go, because recording it through the SDK would cost more than
// everything else.
type span struct {
	sdktrace.ReadOnlySpan // nil; embedded only for the interface's unexported method, which is never called

	t          *Pipeline
	res        *resource.Resource // nil: that of t
	live       trace.Span         // the same span in Options.TracerProvider; nil without one
	name       string
	library    instrumentation.Scope // of a guest's span; zero for Parley's
	kind       trace.SpanKind
	context    trace.SpanContext
	parent     trace.SpanContext // not valid for a root
	start, end time.Time
	attributes []attribute.KeyValue
	links      []sdktrace.Link
	events     []sdktrace.Event
	status     sdktrace.Status
	children   int
	dropped    struct{ attributes, links, events int }
	guestTrace [16]byte // as in host.GuestSpan
}

// Name, SpanContext, Parent and the others implement sdktrace.ReadOnlySpan.
func (s *span) Name() string                     { return s.name }
func (s *span) SpanContext() trace.SpanContext   { return s.context }
func (s *span) Parent() trace.SpanContext        { return s.parent }
func (s *span) SpanKind() trace.SpanKind         { return s.kind }
func (s *span) StartTime() time.Time             { return s.start }
func (s *span) EndTime() time.Time               { return s.end }
func (s *span) Attributes() []attribute.KeyValue { return s.attributes }
func (s *span) Links() []sdktrace.Link           { return s.links }
func (s *span) Events() []sdktrace.Event         { return s.events }
func (s *span) Status() sdktrace.Status          { return s.status }
func (s *span) Resource() *resource.Resource     { return cmp.Or(s.res, s.t.res) }
func (s *span) DroppedAttributes() int           { return s.dropped.attributes }
func (s *span) DroppedLinks() int                { return s.dropped.links }
func (s *span) DroppedEvents() int               { return s.dropped.events }
func (s *span) ChildSpanCount() int              { return s.children }

// InstrumentationScope names what made the span.
func (s *span) InstrumentationScope() instrumentation.Scope {
	if s.library.Name != "" {
		return s.library
	}
	return instrumentation.Scope{Name: scope}
}

// InstrumentationLibrary is the deprecated name of InstrumentationScope.
func (s *span) InstrumentationLibrary() instrumentation.Scope { return s.InstrumentationScope() }

// fail makes the status an error.
func (s *span) fail(why string) {
	s.status = sdktrace.Status{Code: codes.Error, Description: clean(why)}
}

// below creates a child span of s.
func (s *span) below(name string, kind trace.SpanKind, id trace.SpanID, start, end time.Time, attributes ...attribute.KeyValue) *span {
	var live trace.Span
	if s.live != nil {
		live = s.t.startLive(s.context, name, kind, start)
		id = live.SpanContext().SpanID()
	}
	return s.child(live, name, kind, id, start, end, attributes...)
}

// child is like below, for a span that the TracerProvider, if any, has already started.
func (s *span) child(live trace.Span, name string, kind trace.SpanKind, id trace.SpanID, start, end time.Time, attributes ...attribute.KeyValue) *span {
	s.children++
	c := s.t.direct.newSpan()
	c.t, c.res, c.live, c.name, c.kind = s.t, s.res, live, clean(name), kind
	c.context, c.parent, c.start, c.end = s.context.WithSpanID(id), s.context, start, end
	c.attributes = append(c.attributes, attributes...)
	return c
}

// export hands an ended span to the exporters. It blocks while they are slow: then attempts pile up in jobs, where they are dropped and counted.
func (s *span) export() {
	s.addTemplate()
	if s.live != nil {
		s.endLive()
		return
	}
	s.t.spanLimits.apply(s)
	finished := finishedSpan{whole: s}
	if s.t.direct != nil {
		finished = s.t.direct.encode(s)
	}
	s.t.pipe.items <- piped[finishedSpan]{item: finished}
}

// addTemplate names the template of the span's queue, by which metrics know that queue.
func (s *span) addTemplate() {
	for i := range s.attributes {
		if s.attributes[i].Key != attr.Destination {
			continue
		}
		queue := s.attributes[i].Value.AsString()
		if group := groupOf(s.t.opt.GroupOf).queue(queue); group != queue {
			s.attributes = append(s.attributes, attr.DestinationTemplate.String(group))
		}
		return
	}
}
