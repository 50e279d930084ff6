package tracing

import (
	"reflect"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// job is something for the goroutine that makes spans.
type job struct {
	of      ended         // an attempt, a production or a request
	flushed chan struct{} // closed when everything before has been exported
}

// ended is a finished operation from which spans are built. If it is also a stepper, it is recorded as a trail step.
type ended interface {
	emit()
	rank() rank
	free() // called when it is no longer needed
}

// queue records the step of an operation and enqueues it for span creation. It never blocks.
func (t *Pipeline) queue(of ended) {
	r, bytes := of.rank(), 0
	if s, ok := of.(stepper); ok { // here, so that parley trace does not depend on the collector
		t.note(s, r)
	}
	if at, ok := of.(*attempt); ok {
		if !at.traced {
			at.free()
			return
		}
		bytes = t.holdGuestSpans(at, r) + at.retainedBytes()
	}
	t.jobs.add(job{of: of}, r, bytes)
}

// retainedBytes estimates what a handler has added to the attempt, besides its own spans.
func (at *attempt) retainedBytes() int {
	res := &at.result
	size := len(res.Trap) + len(res.Settlement.FailText) + attributeBytes(res.Attributes) + itemOverhead*(len(res.Calls)+len(at.sends)+len(at.apart))
	for i := range res.Logs {
		size += attributeOverhead + len(res.Logs[i].Text)
	}
	for i := range res.Statements {
		size += itemOverhead + len(res.Statements[i].Text)
	}
	return size
}

// drop counts an operation whose spans are dropped.
func (t *Pipeline) drop(j job) {
	if j.flushed != nil { // after Shutdown
		close(j.flushed)
		return
	}
	t.countDrop(&t.full, 1, "the export queue of spans is full or closed; quick, successful attempts are dropped first")
	t.releaseGuestSpans(j.of)
	j.of.free()
}

func (t *Pipeline) do(j job) {
	switch {
	case j.flushed != nil:
		t.pipe.items <- piped[finishedSpan]{flushed: j.flushed}
	case t.life.Err() != nil:
		t.drop(j)
	default:
		j.of.emit()
		t.direct.recycle()
		t.releaseGuestSpans(j.of)
		j.of.free()
	}
}

// Overhead in bytes in an export request.
const (
	itemOverhead      = 256 // of a span, link or event
	attributeOverhead = 48  // of an attribute, or an item of its array
)

// sizeOf estimates a span's size in an export request, erring on the high side.
func sizeOf(s sdktrace.ReadOnlySpan) int {
	library := s.InstrumentationScope()
	n := itemOverhead + len(s.Name()) + len(s.Status().Description) + len(library.Name) + len(library.Version) + attributeBytes(s.Attributes())
	for _, l := range s.Links() {
		n += itemOverhead + l.SpanContext.TraceState().Len()*itemOverhead + attributeBytes(l.Attributes)
	}
	for _, e := range s.Events() {
		n += itemOverhead + len(e.Name) + attributeBytes(e.Attributes)
	}
	return n
}

func attributeBytes(all []attribute.KeyValue) (n int) {
	for i := range all {
		n += attributeOverhead + len(all[i].Key)
		switch value := &all[i].Value; value.Type() {
		case attribute.STRING:
			n += len(value.AsString())
		case attribute.STRINGSLICE:
			for _, text := range value.AsStringSlice() {
				n += attributeOverhead + len(text)
			}
		case attribute.INT64SLICE, attribute.FLOAT64SLICE, attribute.BOOLSLICE:
			n += attributeOverhead * reflect.ValueOf(value.AsInterface()).Len()
		}
	}
	return n
}

// Defaults for batching spans; the standard OTEL_BSP_… variables override them.
const (
	defaultBatch       = 512
	defaultDelay       = time.Second
	defaultExportLimit = 30 * time.Second
)
