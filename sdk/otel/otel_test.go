package otel

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/cases"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/spantext"
	"parley/internal/testkit/tier"
	"parley/sdk"
)

func TestTheFakeHasParentsAttributesAndStatus(t *testing.T) {
	orders, _ := otel.Meter("shop").Int64Counter("orders")
	out := new(sdk.Fake).Run(func(u *sdk.Unit) error {
		trace.SpanFromContext(u.Context()).SetAttributes(attribute.String("customer", "c-1"))
		defer u.Span("order")()
		_, span := otel.Tracer("shop").Start(context.Background(), "charge", trace.WithAttributes(attribute.Int("amount", 5)))
		span.SetStatus(codes.Error, "declined")
		span.End()
		orders.Add(context.Background(), 2)
		defer func() { _ = recover() }()
		defer u.Span("mail")()
		panic("boom")
	})
	wantEqual(t, out.SpanTree, []sdk.FakeSpan{
		{Name: "order"},
		{Name: "charge", Parent: 1, Attributes: map[string]string{"amount": "5"}, Failed: true, Error: "declined"},
		{Name: "mail", Parent: 1, Failed: true, Error: "panic: boom"},
	})
	wantEqual(t, fmt.Sprint(out.Attributes, out.Metrics), "map[customer:c-1] map[orders:[2]]")
}

func TestTheFakeCountsOnCommit(t *testing.T) {
	paid, _ := otel.Meter("shop").Int64Counter("paid")
	for result, want := range map[error][]float64{nil: {1, 2}, context.Canceled: {2}} {
		out := new(sdk.Fake).Run(func(u *sdk.Unit) error {
			paid.Add(u.Context(), 1, metric.WithAttributes(attribute.Bool("parley.on_commit", true)))
			paid.Add(u.Context(), 2)
			return result
		})
		wantEqual(t, out.Metrics["paid"], want)
	}
}

func wantEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("- wanted, + got\n%s", diff)
	}
}

func load(t *testing.T, dir string, o guest.Options) *guest.Plugin {
	o.CacheDir = compiled.Dir()
	p, err := guest.Load(t.Context(), compiled.Plugin(t, dir), o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.Close(context.Background()) })
	return p
}

// run makes an attempt whose statements are in its result, as a database's would be.
func run(t *testing.T, p *guest.Plugin, messageType, body string) host.Result {
	m := broker.Message{Kind: broker.KindApp, Type: messageType, Body: []byte(body), Properties: map[string]string{"Baggage": "customer=c-1"}}
	db := &spantext.Database{}
	res := p.Run(t.Context(), &host.Invocation{
		Queue: "orders", Unit: &model.Unit{Messages: []broker.Message{m}}, Attempt: 1, Now: time.Now, SQL: db,
		Trace: host.Traceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00"),
	})
	res.Statements = db.Statements
	return res
}

func TestTheAPIWorksInAPlugin(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	baggage := make(chan string, 2)
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		baggage <- r.Header.Get("Baggage")
		w.Header().Set("Traceparent", r.Header.Get("Traceparent"))
	}))
	defer api.Close()
	client := outbound.NewClient(outbound.Options{})
	defer client.Close()
	p := load(t, "testdata/shop", guest.Options{HTTP: client, Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(api.URL), guest.ToDatabase + "shop"}})

	const order = `attempt customer=c-1
  order
    log: in order
    a (client) ids=[1,2] error: declined
      event: exception
      log: in a
      GET
    b
      log: in b
      SELECT 1
      late
counter orders plan=pro [2]
histogram size By [1 10] [0.5]
`
	first := run(t, p, "order", api.URL)
	wantEqual(t, spantext.Of(&first), order+"dropped 1\n") // the observable gauge
	second := run(t, p, "order", api.URL)
	wantEqual(t, spantext.Of(&second), order)
	wantEqual(t, fmt.Sprint(<-baggage, " ", first.Spans[1].Scope, " ", first.Spans[1].ScopeVersion), "customer=c-1 shop 1.2")

	audit := run(t, p, "audit", api.URL)
	root, counted := audit.Spans[0], audit.Telemetry.Metrics[0]
	wantEqual(t, root.Name, fmt.Sprintf("00-%x-%x-00", root.TraceID, audit.Calls[0].SpanID)) // as the server saw it
	wantEqual(t, []any{root.Events[0].Tracestate, counted.Scope, counted.ScopeVersion, counted.OnCommit, audit.Telemetry.Dropped}, []any{"vendor=7", "shop", "1.2", true, 0})

	flood := run(t, p, "flood", "")
	wantEqual(t, fmt.Sprint(flood.Settlement.FailText, len(flood.Spans), flood.Telemetry.Dropped), "128 59872")

	own := run(t, p, "own", "")
	wantEqual(t, spantext.Of(&own), "attempt\n  log: own provider: charge\n")

	p.CloseIdle(0)
	crashed := run(t, p, "panic", "")
	crashed.Logs, crashed.Telemetry = nil, nil
	wantEqual(t, spantext.Of(&crashed), "attempt\n  outer error: panic: boom\n    inner error: panic: boom\n      event: exception\n")
	if !strings.Contains(crashed.Settlement.FailText, "panic: boom") {
		t.Errorf("the attempt failed with %q", crashed.Settlement.FailText)
	}
}

func TestTheTraceAPIWorksWithoutTheGlobals(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	res := run(t, load(t, "../../tracing/testdata/customer", guest.Options{}), "", "c-17")
	wantEqual(t, spantext.Of(&res), "attempt customer=c-17\n  charge\n")
}

// Each attempt of a case replays the workflow on a new instance.
func TestAReplayEmitsNothingTwice(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	var log strings.Builder
	options := guest.Options{Log: slog.New(slog.NewTextHandler(&log, nil))}
	r, err := cases.Open(compiled.Plugin(t, "testdata/shop"), compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return options, nil })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	f, err := cases.Parse("ship.yaml", []byte(`cases:
  - name: ship
    steps:
      - {messages: [{message_type: flow}], want: {spans: [whole, before pack, pack], attributes: [pack=true], logs: [stdout pack]}}
      - {after: 1h, want: {spans: [before send, send], attributes: [send=true], logs: [stdout send]}}
      - {after: 1h, want: {result: '"shipped"', spans: [one too many], logs: []}}
`))
	if err != nil {
		t.Fatal(err)
	}
	var differences []string
	err = r.Each(t.Context(), f, func(string) bool { return true }, func(res *cases.Result) {
		for _, d := range res.Differences {
			differences = append(differences, fmt.Sprintf("%s: want %s, got %s", d.Field, d.Want, d.Got))
		}
	})
	wantEqual(t, fmt.Sprint(differences, err), `[spans[0]: want "one too many", got nothing] <nil>`)
	if !strings.Contains(log.String(), `\"whole\" ends with this attempt of its workflow`) {
		t.Errorf("no warning of the span that lasts across steps:\n%s", &log)
	}
}
