//go:build !parley_otel_too_old

package otel

import (
	"encoding/hex"
	"fmt"
	"runtime/debug"
	"strings"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"parley/sdk/abi"
	"parley/sdk/internal/attempt"
)

// span is a span that the host keeps. It records whether or not its trace is sampled, because a failed attempt is kept anyway.
type span struct {
	noop.Span
	handle *attempt.Span

	once    sync.Once
	context trace.SpanContext
}

func (s *span) host() attempt.Telemetry { return hostOf(s.handle.Of) }

func (s *span) IsRecording() bool { return s.handle.IsOpen() }

func (s *span) TracerProvider() trace.TracerProvider { return tracerProvider{} }

func (s *span) set(field uint32, text string) {
	if s.IsRecording() {
		s.host().Set(s.handle.Number, field, text)
	}
}

func (s *span) SetName(name string) { s.set(abi.SpanName, name) }

func (s *span) SetStatus(code codes.Code, description string) {
	switch code {
	case codes.Error:
		s.set(abi.SpanError, description)
	case codes.Ok:
		s.set(abi.SpanOK, "")
	}
}

func (s *span) SetAttributes(all ...attribute.KeyValue) {
	if !s.IsRecording() {
		return
	}
	for _, a := range all {
		typ, text := encode(a.Value)
		s.host().Attribute(s.handle.Number, string(a.Key), typ, text)
	}
}

func (s *span) AddEvent(name string, options ...trace.EventOption) {
	if !s.IsRecording() {
		return
	}
	config := trace.NewEventConfig(options...)
	s.host().Event(s.handle.Number, name, attributeList(config.Attributes()), config.Timestamp().UnixNano())
}

func (s *span) RecordError(err error, options ...trace.EventOption) {
	if err != nil {
		s.addException(err, err.Error(), options...)
	}
}

func (s *span) addException(value any, message string, options ...trace.EventOption) {
	details := []attribute.KeyValue{attribute.String("exception.type", fmt.Sprintf("%T", value)), attribute.String("exception.message", message)}
	if config := trace.NewEventConfig(options...); config.StackTrace() {
		details = append(details, attribute.String("exception.stacktrace", string(debug.Stack())))
	}
	s.AddEvent("exception", append([]trace.EventOption{trace.WithAttributes(details...)}, options...)...)
}

func (s *span) AddLink(link trace.Link) {
	if !s.IsRecording() || !link.SpanContext.IsValid() {
		return
	}
	attributes := attributeList(link.Attributes)
	if state := link.SpanContext.TraceState(); state.Len() > 0 {
		attributes = abi.AppendProperty(attributes, "parley.tracestate", state.String())
	}
	s.host().Link(s.handle.Number, traceparent(link.SpanContext), attributes)
}

// End does nothing to the attempt's span, which the host ends. Like that of OpenTelemetry's SDK, it records a panic if it is deferred.
func (s *span) End(options ...trace.SpanEndOption) {
	if s.handle.Number == 0 || !s.IsRecording() {
		return
	}
	if value := recover(); value != nil {
		defer panic(value)
		s.addException(value, fmt.Sprint(value), trace.WithStackTrace(true))
		s.SetStatus(codes.Error, attempt.PanicText(value))
	}
	if config := trace.NewSpanEndConfig(options...); !config.Timestamp().IsZero() {
		s.set(abi.SpanEndTime, formatInteger(config.Timestamp().UnixNano()))
	}
	s.handle.Close()
}

// SpanContext is not valid if the host does not trace and the message has no context, or if it is first asked for after the attempt.
func (s *span) SpanContext() trace.SpanContext {
	s.once.Do(func() {
		if !s.handle.Of.IsOver() {
			s.context = parseContext(s.host().Get(s.handle.Number, abi.SpanTraceparent), s.host().Get(s.handle.Number, abi.SpanTracestate))
		}
	})
	return s.context
}

func traceparent(c trace.SpanContext) string {
	return "00-" + c.TraceID().String() + "-" + c.SpanID().String() + "-" + c.TraceFlags().String()
}

// parseContext takes a traceparent that the host has checked, or "". It ignores a malformed tracestate, as W3C requires.
func parseContext(traceparent, tracestate string) trace.SpanContext {
	ids, err := hex.DecodeString(strings.ReplaceAll(traceparent, "-", ""))
	if err != nil || len(ids) != 1+16+8+1 {
		return trace.SpanContext{}
	}
	state, _ := trace.ParseTraceState(tracestate)
	return trace.NewSpanContext(trace.SpanContextConfig{
		TraceID: trace.TraceID(ids[1:17]), SpanID: trace.SpanID(ids[17:25]), TraceFlags: trace.TraceFlags(ids[25]), TraceState: state,
	})
}
