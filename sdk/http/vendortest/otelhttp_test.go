//go:build long

package vendortest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley/host"
	"parley/host/guest"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/compiled"
	"parley/sdk/http/vendortest/internal/checkout"
)

// describeSpans has a line for each span, with its ancestors. They are sorted, because parallel spans start in any order.
func describeSpans(spans []host.GuestSpan) string {
	paths, lines := []string{""}, []string{}
	for _, s := range spans {
		paths = append(paths, paths[s.Parent]+"/"+s.Name)
		line := fmt.Sprint(paths[len(paths)-1], " of ", s.Scope, " kind ", max(s.Kind, 1), " failed ", s.Failed, " events ", len(s.Events))
		for _, a := range s.Attributes {
			line += " " + string(a.Key) + "=" + a.Value.String()
		}
		lines = append(lines, line)
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func runNatively(ctx context.Context, api string) (spans []host.GuestSpan) {
	recorder := tracetest.NewSpanRecorder()
	otel.SetTracerProvider(sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(recorder)))
	checkout.Run(ctx, api)
	started := recorder.Started()
	for _, s := range started {
		isParent := func(other sdktrace.ReadWriteSpan) bool { return other.SpanContext().Equal(s.Parent()) }
		spans = append(spans, host.GuestSpan{
			Name: s.Name(), Parent: slices.IndexFunc(started, isParent) + 1, Scope: s.InstrumentationScope().Name, Kind: int(s.SpanKind()),
			Failed: s.Status().Code == codes.Error, Attributes: s.Attributes(), Events: make([]host.GuestEvent, len(s.Events())),
		})
	}
	return spans
}

func TestOtelhttpMakesTheSameSpansAsInAProgram(t *testing.T) {
	mux := http.NewServeMux()
	mux.HandleFunc("/found", func(w http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprint(w, "ok") })
	mux.Handle("/moved", http.RedirectHandler("/found", http.StatusFound))
	api := httptest.NewServer(mux)
	defer api.Close()
	wasm, err := pluginbuild.Compile(t.Context(), "traced")
	check(t, err)
	client := outbound.NewClient(outbound.Options{})
	defer client.Close()
	plugin, err := guest.Load(t.Context(), wasm, guest.Options{HTTP: client, CacheDir: compiled.Dir(), Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(api.URL)}})
	check(t, err)
	defer plugin.Close(context.Background())

	res := attempt(t, plugin, "", api.URL)
	got, want := describeSpans(res.Spans), describeSpans(runNatively(t.Context(), api.URL))
	if got != want || len(res.Spans) != 8 {
		t.Fatalf("in a plugin:\n%s\nin a program:\n%s\n%s", got, want, res.Settlement.FailText)
	}
	parents := map[int]bool{}
	for _, call := range res.Calls {
		if parents[call.Span] = true; call.Span == 0 || res.Spans[call.Span-1].Name != "GET" {
			t.Errorf("the host's span of a call is a child of span %d", call.Span)
		}
	}
	isDuration := func(s host.GuestSeries) bool { return s.Name == "http.client.request.duration" && len(s.Bounds) > 0 }
	if len(parents) != 4 || res.Telemetry.Dropped > 0 || !slices.ContainsFunc(res.Telemetry.Metrics, isDuration) {
		t.Errorf("the calls are below %v, and the rest is %+v", parents, res.Telemetry)
	}
}
