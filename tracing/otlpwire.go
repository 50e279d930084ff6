package tracing

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/encoding/protowire"
)

// wire is OTLP's protobuf encoding. OpenTelemetry's exporter first builds a tree with three allocations for each attribute, which costs more
// than a delivery. The numbers are those of the fields in trace.proto and common.proto, and a test compares the result with that exporter's.
type wire []byte

func (w wire) tag(field byte, kind protowire.Type) wire {
	return binary.AppendUvarint(w, uint64(field)<<3|uint64(kind))
}

func (w wire) varint(field byte, n uint64) wire {
	return binary.AppendUvarint(w.tag(field, protowire.VarintType), n)
}

// count leaves out a zero.
func (w wire) count(field byte, n int) wire {
	if n == 0 {
		return w
	}
	return w.varint(field, uint64(n))
}

func (w wire) fixed64(field byte, n uint64) wire {
	return binary.LittleEndian.AppendUint64(w.tag(field, protowire.Fixed64Type), n)
}

func (w wire) time(field byte, t time.Time) wire {
	return w.fixed64(field, uint64(max(t.UnixNano(), 0)))
}

func (w wire) text(field byte, s string) wire {
	return append(binary.AppendUvarint(w.tag(field, protowire.BytesType), uint64(len(s))), s...)
}

func (w wire) bytes(field byte, b []byte) wire {
	return protowire.AppendBytes(w.tag(field, protowire.BytesType), b)
}

// open begins a nested message, and returns where its content starts. It leaves one byte for the length, which is enough for most.
func (w wire) open(field byte) (wire, int) {
	w = append(w.tag(field, protowire.BytesType), 0)
	return w, len(w)
}

func (w wire) close(start int) wire {
	size := len(w) - start
	if size < 0x80 {
		w[start-1] = byte(size)
		return w
	}
	var length [binary.MaxVarintLen64]byte
	return slices.Replace(w, start-1, start, binary.AppendUvarint(length[:0], uint64(size))...)
}

// span appends s as a field of ScopeSpans.
func (w wire) span(s *span) wire {
	w, start := w.open(2)
	w = w.ids(&s.context)
	if parent := s.parent.SpanID(); parent.IsValid() {
		w = w.bytes(4, parent[:])
	}
	w = w.text(5, s.name).count(6, int(s.kind)).time(7, s.start).time(8, s.end)
	w = w.attributes(9, s.attributes).count(10, s.dropped.attributes)
	var nested int
	for i := range s.events {
		e := &s.events[i]
		w, nested = w.open(11)
		w = w.time(1, e.Time).text(2, e.Name).attributes(3, e.Attributes).count(4, e.DroppedAttributeCount).close(nested)
	}
	w = w.count(12, s.dropped.events)
	for i := range s.links {
		l := &s.links[i]
		w, nested = w.open(13)
		w = w.ids(&l.SpanContext).attributes(4, l.Attributes).count(5, l.DroppedAttributeCount)
		w = w.flags(6, l.SpanContext.TraceFlags(), l.SpanContext.IsRemote()).close(nested)
	}
	w = w.count(14, s.dropped.links).status(s.status.Code, s.status.Description)
	return w.flags(16, s.context.TraceFlags(), s.parent.IsRemote()).close(start)
}

func (w wire) ids(c *trace.SpanContext) wire {
	traceID, spanID := c.TraceID(), c.SpanID()
	w = w.bytes(1, traceID[:]).bytes(2, spanID[:])
	if state := c.TraceState(); state.Len() > 0 {
		w = w.text(3, state.String())
	}
	return w
}

func (w wire) status(code codes.Code, description string) wire {
	w, start := w.open(15)
	if description != "" {
		w = w.text(2, description)
	}
	switch code {
	case codes.Ok:
		w = w.varint(3, uint64(tracepb.Status_STATUS_CODE_OK))
	case codes.Error:
		w = w.varint(3, uint64(tracepb.Status_STATUS_CODE_ERROR))
	}
	return w.close(start)
}

func (w wire) flags(field byte, flags trace.TraceFlags, isRemote bool) wire {
	all := tracepb.SpanFlags(flags) | tracepb.SpanFlags_SPAN_FLAGS_CONTEXT_HAS_IS_REMOTE_MASK
	if isRemote {
		all |= tracepb.SpanFlags_SPAN_FLAGS_CONTEXT_IS_REMOTE_MASK
	}
	return binary.LittleEndian.AppendUint32(w.tag(field, protowire.Fixed32Type), uint32(all))
}

func (w wire) attributes(field byte, all []attribute.KeyValue) wire {
	for i := range all {
		var start int
		w, start = w.open(field)
		w = w.text(1, string(all[i].Key)).value(2, &all[i].Value).close(start)
	}
	return w
}

// value appends an AnyValue.
func (w wire) value(field byte, v *attribute.Value) wire {
	w, start := w.open(field)
	switch v.Type() {
	case attribute.STRING:
		w = w.text(1, v.AsString())
	case attribute.BOOL:
		w = w.varint(2, protowire.EncodeBool(v.AsBool()))
	case attribute.INT64:
		w = w.varint(3, uint64(v.AsInt64()))
	case attribute.FLOAT64:
		w = w.fixed64(4, math.Float64bits(v.AsFloat64()))
	case attribute.STRINGSLICE:
		w = appendArray(w, v.AsStringSlice(), attribute.StringValue)
	case attribute.BOOLSLICE:
		w = appendArray(w, v.AsBoolSlice(), attribute.BoolValue)
	case attribute.INT64SLICE:
		w = appendArray(w, v.AsInt64Slice(), attribute.Int64Value)
	case attribute.FLOAT64SLICE:
		w = appendArray(w, v.AsFloat64Slice(), attribute.Float64Value)
	case attribute.SLICE:
		w = appendArray(w, v.AsSlice(), func(item attribute.Value) attribute.Value { return item })
	case attribute.MAP:
		list, listStart := w.open(6)
		w = list.attributes(1, v.AsMap()).close(listStart)
	case attribute.BYTESLICE:
		w = w.bytes(7, v.AsByteSlice())
	}
	return w.close(start)
}

func appendArray[T any](w wire, items []T, valueOf func(T) attribute.Value) wire {
	w, start := w.open(5)
	for _, item := range items {
		w = w.value(1, new(valueOf(item)))
	}
	return w.close(start)
}
