package tracing

import (
	"reflect"
	"time"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
)

// job is something for the goroutine that makes spans.
type job struct {
	of      ended         // an attempt, a Production or a request
	flushed chan struct{} // closed when everything before has been exported
}

// ended is a finished operation from which spans are built. If it is also a stepper, it is recorded as a trail step.
type ended interface {
	emit()
	free() // called when it is no longer needed
}

// queue enqueues of for span creation. It never blocks: if the queue is full, of is dropped and counted.
func (t *Telemetry) queue(of ended) {
	select {
	case <-t.stop:
		t.drop(of)
		return
	default:
	}
	t.holdGuestSpans(of)
	select {
	case t.jobs <- job{of: of}:
		if len(t.jobs) >= min(gatherMost, cap(t.jobs)/4) {
			t.hurry()
		}
	default:
		t.drop(of)
	}
}

// drop counts an operation whose spans are dropped.
func (t *Telemetry) drop(of ended) {
	t.full.Add(1)
	t.releaseGuestSpans(of)
	of.free()
}

// Jobs are batched, because with a low sampling ratio each would otherwise wake two goroutines.
const (
	gatherFor  = 20 * time.Millisecond
	gatherMost = 64
)

// hurry has the batched jobs processed now.
func (t *Telemetry) hurry() {
	select {
	case t.enough <- struct{}{}:
	default:
	}
}

// run is the loop that makes spans, until Shutdown; then it drains the queue.
func (t *Telemetry) run() {
	defer close(t.pipe.stop)
	for {
		select {
		case j := <-t.jobs:
			select {
			case <-time.After(gatherFor):
			case <-t.enough:
			case <-t.stop:
			}
			t.do(j)
			t.doWaiting()
		case <-t.stop:
			t.doWaiting()
			return
		}
	}
}

func (t *Telemetry) doWaiting() {
	for len(t.jobs) > 0 {
		t.do(<-t.jobs)
	}
}

func (t *Telemetry) do(j job) {
	switch {
	case j.flushed != nil:
		t.pipe.items <- piped[finishedSpan]{flushed: j.flushed}
	case t.life.Err() != nil:
		t.drop(j.of)
	default:
		if s, ok := j.of.(stepper); ok {
			t.note(s)
		}
		if t.traces {
			j.of.emit()
			t.direct.recycle()
		}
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
