package tracing

import (
	"bytes"
	"os"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/sdk/resource"
	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	resourcepb "go.opentelemetry.io/proto/otlp/resource/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// directExport encodes each span as soon as it has ended, so that its memory can be used again. OpenTelemetry's client still makes the requests,
// with its headers, TLS and compression. It gets the bytes as a message's unknown fields, which protobuf passes on as they are.
type directExport struct {
	// These belong to the goroutine that makes spans.
	spans []*span // of which the current job has the first used
	used  int
	room  wire // the unused end of a block that encoded spans share
}

// maxSpareSpans bounds what stays allocated after an attempt with many spans.
const maxSpareSpans = 64

// clientReadsSpans reports whether OpenTelemetry's client may use JSON, which has no unknown fields, or count the spans of a request. The client
// reads these variables itself.
func clientReadsSpans() bool {
	protocols := os.Getenv("OTEL_EXPORTER_OTLP_PROTOCOL") + os.Getenv("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL")
	return strings.Contains(strings.ToLower(protocols), "json") || os.Getenv("OTEL_GO_X_OBSERVABILITY") != ""
}

// spanOrigin is what the spans of one ScopeSpans have in common.
type spanOrigin struct {
	resource         *resource.Resource
	library, version string
}

// finishedSpan waits for its batch: encoded for a directExport, and otherwise whole.
type finishedSpan struct {
	whole   *span
	origin  spanOrigin
	encoded wire
}

func (f finishedSpan) size() int {
	if f.whole != nil {
		return sizeOf(f.whole)
	}
	return len(f.encoded) + len(f.origin.library) + len(f.origin.version) + itemOverhead
}

// newSpan returns a span that lasts until recycle, with room for attributes. d may be nil.
func (d *directExport) newSpan() *span {
	if d == nil || d.used == maxSpareSpans {
		return new(span)
	}
	if d.used == len(d.spans) {
		d.spans = append(d.spans, new(span))
	}
	d.used++
	return d.spans[d.used-1]
}

// recycle is called after each job.
func (d *directExport) recycle() {
	if d == nil {
		return
	}
	for _, s := range d.spans[:d.used] {
		*s = span{attributes: s.attributes[:0]}
	}
	d.used = 0
}

func (d *directExport) encode(s *span) finishedSpan {
	library := s.InstrumentationScope()
	const blockSize, usualSpan = 32 << 10, 1 << 10
	if cap(d.room) < usualSpan {
		d.room = make(wire, 0, blockSize)
	}
	encoded := d.room.span(s)
	d.room = encoded[len(encoded):]
	return finishedSpan{origin: spanOrigin{s.Resource(), library.Name, library.Version}, encoded: slices.Clip(encoded)}
}

// requestOf returns the content of an export request.
func requestOf(batch []finishedSpan) ([]*tracepb.ResourceSpans, error) {
	var encoder directExport
	for i := range batch {
		if s := batch[i].whole; s != nil {
			batch[i] = encoder.encode(s)
		}
	}
	var request []*tracepb.ResourceSpans
	byResource := map[*resource.Resource]*tracepb.ResourceSpans{}
	for origin, encoded := range groupByOrigin(batch) {
		of := byResource[origin.resource]
		if of == nil {
			of = &tracepb.ResourceSpans{Resource: new(resourcepb.Resource), SchemaUrl: origin.resource.SchemaURL()}
			of.Resource.ProtoReflect().SetUnknown([]byte(wire{}.attributes(1, origin.resource.Attributes())))
			byResource[origin.resource], request = of, append(request, of)
		}
		spans := &tracepb.ScopeSpans{Scope: &commonpb.InstrumentationScope{Name: origin.library, Version: origin.version}}
		spans.ProtoReflect().SetUnknown(bytes.Join(encoded, nil))
		of.ScopeSpans = append(of.ScopeSpans, spans)
	}
	if !clientReadsSpans() {
		return request, nil
	}
	var decoded tracepb.TracesData
	encoded, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: request})
	if err == nil {
		err = proto.Unmarshal(encoded, &decoded)
	}
	return decoded.ResourceSpans, err
}

func groupByOrigin(batch []finishedSpan) map[spanOrigin][][]byte {
	groups := map[spanOrigin][][]byte{}
	for len(batch) > 0 { // most batches are one run of the same origin
		origin := batch[0].origin
		group := groups[origin]
		for ; len(batch) > 0 && batch[0].origin == origin; batch = batch[1:] {
			group = append(group, batch[0].encoded)
		}
		groups[origin] = group
	}
	return groups
}
