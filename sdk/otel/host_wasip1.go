//go:build !parley_otel_too_old

package otel

import (
	"os"
	"unsafe"

	"parley/sdk"
	"parley/sdk/internal/attempt"
)

//go:wasmimport parley_v1 span_attribute
func spanAttribute(span int32, key string, typ uint32, value string) int32

//go:wasmimport parley_v1 span_set
func spanSet(span int32, field uint32, text string) int32

//go:wasmimport parley_v1 span_get
func spanGet(span int32, field uint32, buf *byte, bufLen uint32) int32

//go:wasmimport parley_v1 span_event
func spanEvent(span int32, name string, attributes *byte, attributesLen uint32, unixNano int64) int32

//go:wasmimport parley_v1 span_link
func spanLink(span int32, traceparent string, attributes *byte, attributesLen uint32) int32

//go:wasmimport parley_v1 metric_record
func metricRecord(kind uint32, name, amount string, attributes *byte, attributesLen uint32, details *byte, detailsLen uint32) int32

// imports implements attempt.Telemetry. The host counts and logs what it rejects.
type imports struct{}

func (imports) Attribute(span int32, key string, typ uint32, value string) {
	spanAttribute(span, key, typ, value)
}

func (imports) Set(span int32, field uint32, text string) { spanSet(span, field, text) }

func (imports) Get(span int32, field uint32) string {
	buf := make([]byte, max(spanGet(span, field, nil, 0), 0))
	if len(buf) > 0 {
		spanGet(span, field, &buf[0], uint32(len(buf)))
	}
	return string(buf)
}

func (imports) Event(span int32, name string, attributes []byte, unixNano int64) {
	spanEvent(span, name, unsafe.SliceData(attributes), uint32(len(attributes)), unixNano)
}

func (imports) Link(span int32, traceparent string, attributes []byte) {
	spanLink(span, traceparent, unsafe.SliceData(attributes), uint32(len(attributes)))
}

func (imports) Record(kind uint32, name, amount string, attributes, details []byte) {
	metricRecord(kind, name, amount, unsafe.SliceData(attributes), uint32(len(attributes)), unsafe.SliceData(details), uint32(len(details)))
}

func hostOf(*attempt.Spans) attempt.Telemetry { return imports{} }

// latestUnit does not depend on the goroutine, because that of a workflow outlives many attempts.
var latestUnit, _ = attempt.Command.(*sdk.Unit)

func runningUnit() *sdk.Unit { return latestUnit }

// beforeFirstAttempt is nil once it has been called.
var beforeFirstAttempt func()

// afterInit calls install when the plugin has had its chance to set providers of its own. A command has none before its main function.
func afterInit(install func()) {
	if attempt.Command != nil {
		install()
	} else {
		beforeFirstAttempt = install
	}
}

func announce(unit any) {
	latestUnit = unit.(*sdk.Unit)
	if first := beforeFirstAttempt; first != nil {
		beforeFirstAttempt = nil
		first()
	}
}

// Package build patches os to implement this interface, because a line of log or log/slog says nothing of its goroutine.
type patchedFile interface{ SetParleyBeforePrint(func()) }

func init() {
	attempt.Announce = announce
	if stdout, isPatched := any(os.Stdout).(patchedFile); isPatched {
		stdout.SetParleyBeforePrint(func() {
			if latest := latestSpans.Load(); latest != nil && !latest.IsOver() {
				latest.Activate()
			}
		})
	}
}
