//go:build !wasip1

package sdk

import (
	"strconv"
	"strings"

	"parley/sdk/abi"
	"parley/sdk/internal/attempt"
)

// FakeSpan is a span that a handler opened. For those of the OpenTelemetry API, the test must import parley/sdk/otel.
type FakeSpan struct {
	Name       string
	Parent     int               // its number in Outcome.SpanTree, from 1; 0: the attempt
	Attributes map[string]string // as text; the items of an array are joined by commas
	Events     []string          // their names
	Failed     bool              // its status is Error
	Error      string            // the description of that status
}

func (f host) spanStart(name string) int32 {
	if description, fails := strings.CutPrefix(name, abi.FailSpanPrefix); fails {
		f.setSpanField(f.activeSpan, abi.SpanError, description)
		return 0
	}
	f.staged.Spans = append(f.staged.Spans, name)
	f.staged.SpanTree = append(f.staged.SpanTree, FakeSpan{Name: name, Parent: int(f.activeSpan)})
	f.activeSpan = int32(len(f.staged.Spans))
	return f.activeSpan
}

// spanEnd need not choose the next active span, because the SDK always does.
func (f host) spanEnd(span int32) int32 {
	if span >= abi.ActivateSpan {
		f.activeSpan = span - abi.ActivateSpan
	}
	return 0
}

func (f host) setSpanField(span int32, field uint32, text string) {
	if span == 0 {
		return
	}
	switch s := &f.staged.SpanTree[span-1]; field {
	case abi.SpanName:
		s.Name, f.staged.Spans[span-1] = text, text
	case abi.SpanError:
		s.Failed, s.Error = true, text
	case abi.SpanOK:
		s.Failed, s.Error = false, ""
	}
}

// fakeTelemetry implements attempt.Telemetry.
type fakeTelemetry struct{ unit *Unit }

func (u *Unit) fakeTelemetry() attempt.Telemetry { return fakeTelemetry{u} }

func (t fakeTelemetry) edit(change func(f host)) {
	t.unit.call(func(h host) int32 {
		change(h)
		return 0
	})
}

func (t fakeTelemetry) Attribute(span int32, key string, typ uint32, value string) {
	if typ&abi.AttributeArray != 0 {
		var items []string
		abi.ParseValues([]byte(value), func(item []byte, _ bool) { items = append(items, string(item)) })
		value = strings.Join(items, ",")
	}
	t.edit(func(f host) {
		attributes := &f.staged.Attributes
		if span > 0 {
			attributes = &f.staged.SpanTree[span-1].Attributes
		}
		if *attributes == nil {
			*attributes = map[string]string{}
		}
		(*attributes)[key] = value
	})
}

func (t fakeTelemetry) Set(span int32, field uint32, text string) {
	t.edit(func(f host) { f.setSpanField(span, field, text) })
}

func (t fakeTelemetry) Get(_ int32, field uint32) string {
	name := map[uint32]string{abi.SpanTraceparent: "traceparent", abi.SpanTracestate: "tracestate", abi.SpanBaggage: "baggage"}[field]
	value := ""
	t.edit(func(f host) {
		if len(f.Messages) > 0 { // as on a host without tracing
			value = f.Messages[0].Properties[name]
		}
	})
	return value
}

func (t fakeTelemetry) Event(span int32, name string, _ []byte, _ int64) {
	t.edit(func(f host) {
		if span > 0 {
			f.staged.SpanTree[span-1].Events = append(f.staged.SpanTree[span-1].Events, name)
		}
	})
}

func (fakeTelemetry) Link(int32, string, []byte) {}

func (t fakeTelemetry) Record(_ uint32, name, amount string, attributes, _ []byte) {
	value, err := strconv.ParseFloat(amount, 64)
	if err != nil { // an observable instrument
		return
	}
	m := fakeMeasurement{name: name, value: value}
	abi.ParseAttributes(attributes, func(key []byte, _ uint32, text []byte) {
		if string(key) == "parley.on_commit" {
			m.onCommit = string(text) == "true"
		}
	})
	t.edit(func(f host) { f.measured = append(f.measured, m) })
}

type fakeMeasurement struct {
	name     string
	value    float64
	onCommit bool
}

func (f *Fake) metrics(hasCommitted bool) (all map[string][]float64) {
	for _, m := range f.measured {
		if m.onCommit && !hasCommitted {
			continue
		}
		if all == nil {
			all = map[string][]float64{}
		}
		all[m.name] = append(all[m.name], m.value)
	}
	return all
}
