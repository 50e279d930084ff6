package guest

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/sdk/abi"
)

// Limits on the telemetry of one attempt. What exceeds them is dropped and counted.
const (
	maxSpans            = 128     // that are kept in the end
	maxHeldSpans        = 1024    // open ones, and the candidates for that
	maxOpenedSpans      = 250_000 // a dropped span still takes a spanSlot
	maxSpanAttributes   = 128     // of one span, event or link
	maxSpanEvents       = 128     // with its links
	maxSpanBytes        = 256 << 10
	maxAttemptBytes     = 16 << 10 // of the attempt's own attributes, which busy spans must not crowd out
	maxSeries           = 256      // further attribute sets go to overflow series
	minSeriesOfMetric   = 8        // even beyond maxSeries, so that one metric does not crowd out the others
	maxHeldSeries       = 1024     // with those and the overflow series
	maxMetricAttributes = 16
	maxMeasurements     = 100_000 // of histograms
	maxBounds           = 64
)

// Longer texts are truncated.
const (
	maxTelemetryName = 256
	maxAttributeText = 4 << 10
)

// itemBytes is what an attribute, an item of an array or an event counts besides its texts.
const itemBytes = 32

// telemetry is what a guest has reported in an attempt, and in the start of its instance before that.
type telemetry struct {
	spans  []spanSlot     // by number, from 1
	held   []int          // the numbers of the spans that are not dropped, ascending
	open   int            // how many of those have not ended
	own    host.GuestSpan // the attempt's
	active uint32         // a span's number
	// chosenParents is set once the guest has activated a span. Until then a parent is only the span that was open.
	chosenParents bool

	spanBytes, attemptBytes int

	metrics      []host.GuestSeries
	series       map[[sha256.Size]byte]int // seriesKey -> index in metrics
	seriesByName map[string]int            // how many each metric has
	measurements int
	isCutShort   bool // the guest had no chance to run its finally blocks or deferred calls

	dropped, trimmed, droppedLines int // as in host.GuestTelemetry

	isShared bool // by the runs of a command
}

// reported returns the attempt's telemetry, which most attempts never need.
func (t *attempt) reported() *telemetry {
	if t.telemetry == nil {
		t.telemetry = &telemetry{}
	}
	return t.telemetry
}

// activeSpan returns the span that calls and log lines belong to, from 1, or 0.
func (t *attempt) activeSpan() int {
	if t.telemetry == nil {
		return 0
	}
	return t.telemetry.kept(t.telemetry.active)
}

// dropWarnings limits the warnings about a plugin's dropped telemetry to one a minute for each reason.
type dropWarnings struct {
	mu   sync.Mutex
	next map[string]int64 // mono, by reason; protected by mu
}

func (w *dropWarnings) due(reason string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	now := mono()
	if next, warned := w.next[reason]; warned && now < next {
		return false
	}
	if w.next == nil {
		w.next = map[string]int64{}
	}
	w.next[reason] = now + int64(time.Minute)
	return true
}

// drop counts an item that is not kept. reason is a format for args.
func (in *instance) drop(reason string, args ...any) {
	in.reported().dropped++
	if log := in.plugin.logs.log; log != nil && in.trial == nil && in.plugin.dropWarnings.due(reason) {
		log.Warn("some of the plugin's telemetry is dropped", "reason", fmt.Sprintf(reason, args...))
	}
}

// collectTelemetry ends the spans that are still open, and moves the attempt's telemetry to res.
func (in *instance) collectTelemetry(res *host.Result) {
	t := in.telemetry
	if t == nil {
		return
	}
	defer func() { in.telemetry, t.active = nil, 0 }()
	end := in.now()
	failure, failed := failureOf(&res.Settlement)
	for _, number := range t.held {
		s := t.span(number)
		if !s.End.IsZero() {
			continue
		}
		s.End = slices.MaxFunc([]time.Time{s.Start, end}, time.Time.Compare)
		if failed && !s.Failed && !s.OK { // a trap, a limit or an early return has skipped its end
			s.Failed, s.Error = true, shorten(failure, maxAttributeText)
		}
		if !failed && in.inv != nil && in.inv.Workflow.IsWorkflow() {
			in.drop("the span %q ends with this attempt of its workflow, and gets no later children or attributes: open and end it inside a step", s.Name)
		}
	}
	if t.isCutShort { // an increment without its decrement would stay for ever
		t.metrics = slices.DeleteFunc(t.metrics, func(s host.GuestSeries) bool { return s.Kind == metricKinds[abi.MetricUpDownCounter] })
	}
	t.open = 0
	in.trimSpans()
	var positions []int32
	res.Spans, positions = t.keptSpans()
	res.Attributes = t.own.Attributes
	if len(t.own.Events) > 0 || t.own.Failed || t.own.OK || len(t.metrics) > 0 || t.dropped+t.droppedLines > 0 {
		res.Telemetry = &host.GuestTelemetry{
			Attempt: t.own, Metrics: t.metrics, Digest: in.plugin.Digest(), SpanPositions: positions,
			Dropped: t.dropped, Trimmed: t.trimmed, DroppedLines: t.droppedLines,
		}
		res.Telemetry.Attempt.Attributes = nil
	}
}

func failureOf(s *model.Settlement) (text string, failed bool) {
	switch s.Verdict {
	case model.VerdictRollback, model.VerdictPostpone:
		return s.FailText, true
	case model.VerdictDeadLetter:
		return s.Reason + ": " + s.Description, true
	}
	return "", false
}
