package tracing

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace"
	"go.opentelemetry.io/otel/sdk/instrumentation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"
)

// decodingClient keeps its last request as a collector would decode it.
type decodingClient struct {
	otlptrace.Client
	got tracepb.TracesData
}

func (c *decodingClient) UploadTraces(_ context.Context, spans []*tracepb.ResourceSpans) error {
	encoded, err := proto.Marshal(&tracepb.TracesData{ResourceSpans: spans})
	if err != nil {
		return err
	}
	return proto.Unmarshal(encoded, &c.got)
}

func TestDirectExportSendsWhatTheLibrarySends(t *testing.T) {
	t.Parallel()
	state, _ := trace.ParseTraceState("a=1,b=2")
	telemetry := &Pipeline{res: resource.NewWithAttributes("https://example.com/schema", attribute.String("service.name", "größe"))}
	lengths := []int{16_370, 16_383, 16_384}
	for n := range 140 { // the lengths of nested messages outgrow one byte at different points
		lengths = append(lengths, n)
	}
	for _, n := range lengths {
		text := strings.Repeat("x", n)
		attributes := []attribute.KeyValue{
			attribute.String("s", text), attribute.Int("i", 1-n), attribute.Bool("b", n%2 == 0), attribute.Float64("f", float64(n)/3),
			{Key: "empty"},
			attribute.StringSlice("ss", []string{text, ""}), attribute.IntSlice("is", []int{0, -n}), attribute.BoolSlice("bs", nil),
			attribute.Float64Slice("fs", []float64{0.5}), attribute.ByteSlice("bytes", []byte(text)),
			attribute.Slice("mixed", attribute.StringValue(text), attribute.MapValue(attribute.Int("n", n))),
		}
		other := contextOf(hashed([]byte(text)), trace.TraceFlags(n%4), state).WithRemote(n%2 == 0)
		bare := &span{t: telemetry, context: contextOf(hashed(nil), 0, trace.TraceState{}), library: instrumentation.Scope{Name: text, Version: "1"}}
		full := &span{
			t: telemetry, name: text, library: bare.library, kind: trace.SpanKind(n % 6), context: other.WithSpanID(trace.SpanID{1}), parent: other,
			start: time.Unix(1e9, 1), end: time.Unix(1e9, 2), attributes: attributes, status: sdktrace.Status{Code: codes.Code(n % 3), Description: text},
			links:  []sdktrace.Link{{SpanContext: other, Attributes: attributes, DroppedAttributeCount: n}},
			events: []sdktrace.Event{{Name: text, Time: time.Unix(5, 0), Attributes: attributes, DroppedAttributeCount: n}, {}},
		}
		full.dropped.attributes, full.dropped.events, full.dropped.links = n, n+1, n+2

		var ours, theirs decodingClient
		request, err := requestOf([]finishedSpan{{whole: full}, {whole: bare}})
		if err := errors.Join(err, ours.UploadTraces(t.Context(), request)); err != nil {
			t.Fatal(err)
		}
		if err := otlptrace.NewUnstarted(&theirs).ExportSpans(t.Context(), []sdktrace.ReadOnlySpan{full, bare}); err != nil {
			t.Fatal(err)
		}
		theirs.got.ResourceSpans[0].ScopeSpans[0].Spans[0].Links[0].TraceState = state.String() // the library omits it
		if !proto.Equal(&ours.got, &theirs.got) {
			t.Fatalf("with texts of %d bytes:\ngot  %v\nwant %v", n, &ours.got, &theirs.got)
		}
	}
}

func TestTheTrailKeepsSoManyCommitsPerQueueAndSecond(t *testing.T) {
	t.Parallel()
	var limit commitSteps
	admitted := func(queue string, second int64) (n int) {
		for range 2 * commitStepsPerSecond {
			if limit.admits(queue, time.Unix(second, 0)) {
				n++
			}
		}
		return n
	}
	for i, got := range []int{admitted("busy", 1), admitted("other", 1), admitted("busy", 2)} {
		if got != commitStepsPerSecond {
			t.Errorf("case %d: %d commits were admitted", i, got)
		}
	}
}
