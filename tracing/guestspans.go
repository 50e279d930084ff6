package tracing

import (
	"log/slog"
	"slices"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"parley/host"
)

// addReported gives the attempt's span the attributes, events and links that the guest has set on it. Parley's own attributes win.
func (at *attempt) addReported(s *span) {
	for _, a := range at.result.Attributes {
		if !slices.ContainsFunc(s.attributes, func(own attribute.KeyValue) bool { return own.Key == a.Key }) {
			s.attributes = append(s.attributes, a)
		}
	}
	dropped := at.result.OmittedStatements
	if reported := at.result.Telemetry; reported != nil {
		s.addDetails(&reported.Attempt)
		dropped += reported.Dropped
	}
	if dropped > 0 {
		s.attributes = append(s.attributes, attr.TelemetryDropped.Int(dropped))
	}
}

// ownSpan makes one of the guest's spans, as a child of s.
func (s *span) ownSpan(own *host.GuestSpan) *span {
	id := trace.SpanID(own.ID)
	if !id.IsValid() {
		id = randomIDs().span
	}
	library, kind := instrumentation.Scope{Name: own.Scope, Version: own.ScopeVersion}, trace.ValidateSpanKind(trace.SpanKind(own.Kind))
	parent, context := s.context, s.context.WithSpanID(id)
	isRoot := own.TraceID != [16]byte{} && own.TraceID != s.guestTrace
	if isRoot {
		parent, context = trace.SpanContext{}, contextOf(ids{own.TraceID, id}, s.context.TraceFlags(), trace.TraceState{})
	}
	var live trace.Span
	if s.live != nil {
		live = s.t.startLiveIn(library, parent, own.Name, kind, own.Start)
		context = live.SpanContext()
	}
	child := s.child(live, own.Name, kind, context.SpanID(), own.Start, own.End, slices.Clone(own.Attributes)...) // spanLimits edit them
	if isRoot {
		child.startTrace(context)
	}
	child.library, child.guestTrace = library, own.TraceID
	child.addDetails(own)
	child.takeStatus(own)
	return child
}

// addDetails adds all but the attributes.
func (s *span) addDetails(details *host.GuestSpan) {
	s.dropped.attributes += details.DroppedAttributes
	s.dropped.events += details.DroppedEvents
	s.dropped.links += details.DroppedLinks
	for _, e := range details.Events {
		if e.Link == "" {
			s.events = append(s.events, sdktrace.Event{Name: e.Name, Time: e.Time, Attributes: slices.Clone(e.Attributes), DroppedAttributeCount: e.DroppedAttributes})
		} else if other := parseTraceparent(e.Link); other.IsValid() {
			state, _ := trace.ParseTraceState(e.Tracestate) // W3C has a malformed one ignored
			s.links = append(s.links, sdktrace.Link{SpanContext: other.WithTraceState(state), Attributes: e.Attributes, DroppedAttributeCount: e.DroppedAttributes})
		}
	}
}

func (s *span) takeStatus(own *host.GuestSpan) {
	if own.Failed {
		s.fail(own.Error)
	} else if own.OK {
		s.status.Code = codes.Ok
	}
}

// maxWaitingBytes limits the spans of one plugin's own code that wait for export with quick commits, so that it leaves room for other plugins.
const maxWaitingBytes = 16 << 20

// waitingSpans counts those bytes.
type waitingSpans struct {
	mu       sync.Mutex // guards byPlugin
	byPlugin map[string]int
}

// add reports false, and adds nothing, if that would exceed the limit.
func (w *waitingSpans) add(plugin string, bytes int) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	sum := w.byPlugin[plugin] + bytes
	switch {
	case sum > maxWaitingBytes:
		return false
	case sum == 0:
		delete(w.byPlugin, plugin)
	case w.byPlugin == nil:
		w.byPlugin = map[string]int{plugin: sum}
	default:
		w.byPlugin[plugin] = sum
	}
	return true
}

// holdGuestSpans counts the guest's spans of an attempt that is about to wait for export, or drops them. It returns the size of those kept.
func (t *Pipeline) holdGuestSpans(at *attempt, r rank) int {
	if len(at.result.Spans) == 0 && at.result.Telemetry == nil {
		return 0
	}
	var reported host.GuestTelemetry // a copy without the metrics, which are counted already
	if all := at.result.Telemetry; all != nil {
		reported = host.GuestTelemetry{Attempt: all.Attempt, Dropped: all.Dropped}
	}
	at.result.Telemetry = &reported
	size := guestSpanBytes(&reported.Attempt)
	for i := range at.result.Spans {
		size += guestSpanBytes(&at.result.Spans[i])
	}
	if r > rankQuick {
		return size
	}
	if t.waiting.add(at.plugin, size) {
		at.waitingBytes = size
		return size
	}
	dropped := len(at.result.Spans) + len(reported.Attempt.Events)
	at.result.Spans, reported.Attempt.Events, reported.Dropped = nil, nil, reported.Dropped+dropped
	t.dropOfPlugin(at.plugin, dropped, "its spans exceed the limit of those that wait for the collector")
	return 0
}

func (t *Pipeline) releaseGuestSpans(of ended) {
	if at, ok := of.(*attempt); ok && at.waitingBytes > 0 {
		t.waiting.add(at.plugin, -at.waitingBytes)
	}
}

func guestSpanBytes(s *host.GuestSpan) int {
	size := itemOverhead + len(s.Name) + len(s.Error) + attributeBytes(s.Attributes)
	for _, e := range s.Events {
		size += itemOverhead + len(e.Name) + attributeBytes(e.Attributes)
	}
	return size
}

// dropOfPlugin counts telemetry that exceeds a plugin's limits, and logs why at a limited rate.
func (t *Pipeline) dropOfPlugin(plugin string, items int, reason string) {
	t.ofPlugins.Add(int64(items))
	if now, _ := t.pluginTrouble.may(plugin); now {
		t.opt.Log.Warn("some of the plugin's telemetry is dropped", slog.String("plugin", plugin), slog.String("reason", reason))
	}
}
