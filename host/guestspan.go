package host

import (
	"time"

	"go.opentelemetry.io/otel/attribute"
)

// GuestSpan is a span a guest opened inside its attempt. Its texts are bounded, and have no secrets.
type GuestSpan struct {
	Name       string
	Start, End time.Time

	Parent int    // the earlier GuestSpan that contains it, from 1; 0: the handler's call
	Failed bool   // its status is Error
	Error  string // the description of that status
	OK     bool   // its status is Ok

	ID                  [8]byte // zero unless the guest or a log line has named it
	Kind                int     // as in OTLP: 1 internal, 2 server, 3 client, 4 producer, 5 consumer; 0: internal
	Scope, ScopeVersion string  // of the library that made it; may be empty

	TraceID [16]byte // zero unless it or an ancestor begins a trace of its own

	Attributes []attribute.KeyValue
	Events     []GuestEvent

	DroppedAttributes, DroppedEvents, DroppedLinks int
}

// GuestEvent is an event of a span, or a link to another span.
type GuestEvent struct {
	Name       string
	Time       time.Time
	Link       string // the traceparent of the other span; "" for an event
	Attributes []attribute.KeyValue

	Tracestate        string // of a link
	DroppedAttributes int
}

// GuestTelemetry is what a guest reported besides its spans and the attempt's attributes.
type GuestTelemetry struct {
	Attempt GuestSpan // only the events and the status that it gave the attempt's span
	Metrics []GuestSeries
	Digest  string // of the module
	Dropped int    // spans, attributes, events and measurements that were invalid or beyond a limit
	Trimmed int    // the part of Dropped that made room for slower or failed spans
	Stable  bool   // set by the host: Digest was the plugin's stable version when the attempt ended

	DroppedLines int // log lines beyond the rate limit

	SpanPositions []int32 // see SpanPosition; nil unless spans were dropped
}

// SpanPosition converts the number that a span had while the guest ran, as in SQLStatement.Span, to its position in Result.Spans, from 1. For a
// dropped span it returns that of its nearest kept ancestor, or 0. t may be nil.
func (t *GuestTelemetry) SpanPosition(number int) int {
	if t == nil || number >= len(t.SpanPositions) {
		return number
	}
	return int(t.SpanPositions[number])
}

// GuestSeries is what an attempt recorded for one metric with one set of attributes.
type GuestSeries struct {
	Name, Unit, Description string
	Kind                    string    // counter, updowncounter, histogram or gauge
	Bounds                  []float64 // of a histogram's buckets, ascending; nil: the default
	Attributes              []attribute.KeyValue
	Values                  []float64 // all of a histogram; otherwise only the sum, or the last value of a gauge

	Scope, ScopeVersion string // of its meter; may be empty
	OnCommit            bool   // it counts only if the attempt commits
}
