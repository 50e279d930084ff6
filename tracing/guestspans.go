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
	if reported := at.result.Telemetry; reported != nil {
		s.addGuestEvents(reported.Attempt.Events())
		if reported.Dropped > 0 {
			s.attributes = append(s.attributes, attr.TelemetryDropped.Int(reported.Dropped))
		}
	}
}

// ownSpan makes one of the guest's spans, as a child of s.
func (s *span) ownSpan(own *host.GuestSpan) *span {
	id := trace.SpanID(own.ID)
	if !id.IsValid() {
		id = randomIDs().span
	}
	library, kind := instrumentation.Scope{Name: own.Scope, Version: own.ScopeVersion}, trace.ValidateSpanKind(trace.SpanKind(own.Kind))
	var live trace.Span
	if s.live != nil {
		live = s.t.startLiveIn(library, s.context, own.Name, kind, own.Start)
		id = live.SpanContext().SpanID()
	}
	child := s.child(live, own.Name, kind, id, own.Start, own.End, slices.Clone(own.Attributes())...) // spanLimits edit them
	child.library = library
	child.addGuestEvents(own.Events())
	child.takeStatus(own)
	return child
}

func (s *span) addGuestEvents(events []host.GuestEvent) {
	for _, e := range events {
		if e.Link == "" {
			s.events = append(s.events, sdktrace.Event{Name: e.Name, Time: e.Time, Attributes: slices.Clone(e.Attributes)})
		} else if other := parseTraceparent(e.Link); other.IsValid() {
			s.links = append(s.links, sdktrace.Link{SpanContext: other, Attributes: e.Attributes})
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

// maxWaitingBytes limits the spans of one plugin's own code that wait for export, so that a slow collector costs little memory.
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

// holdGuestSpans counts the guest's spans of an attempt that is about to wait for export, or drops them.
func (t *Telemetry) holdGuestSpans(of ended) {
	at, ok := of.(*attempt)
	if !ok || len(at.result.Spans) == 0 && at.result.Telemetry == nil {
		return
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
	if t.waiting.add(at.plugin, size) {
		at.waitingBytes = size
		return
	}
	dropped := len(at.result.Spans) + len(reported.Attempt.Events())
	at.result.Spans, reported.Attempt.Details, reported.Dropped = nil, nil, reported.Dropped+dropped
	t.dropOfPlugin(at.plugin, dropped, "its spans exceed the limit of those that wait for the collector")
}

func (t *Telemetry) releaseGuestSpans(of ended) {
	if at, ok := of.(*attempt); ok && at.waitingBytes > 0 {
		t.waiting.add(at.plugin, -at.waitingBytes)
	}
}

func guestSpanBytes(s *host.GuestSpan) int {
	size := itemOverhead + len(s.Name) + len(s.Error) + attributeBytes(s.Attributes())
	for _, e := range s.Events() {
		size += itemOverhead + len(e.Name) + attributeBytes(e.Attributes)
	}
	return size
}

// dropOfPlugin counts telemetry that exceeds a plugin's limits, and logs why at a limited rate.
func (t *Telemetry) dropOfPlugin(plugin string, items int, reason string) {
	t.ofPlugins.Add(int64(items))
	if now, _ := t.pluginTrouble.may(); now {
		t.opt.Log.Warn("some of the plugin's telemetry is dropped", slog.String("plugin", plugin), slog.String("reason", reason))
	}
}
