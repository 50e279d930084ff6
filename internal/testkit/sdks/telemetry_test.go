//go:build sdks

package sdks

import (
	"net/http"
	"net/http/httptest"
	"regexp"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/spantext"
)

func wantTelemetry(t *testing.T, res host.Result, want string) {
	t.Helper()
	got := regexp.MustCompile(` at \S+:\d+`).ReplaceAllString(spantext.Of(&res), "")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s\n- wanted, + got\n%s", res.Settlement.FailText, diff)
	}
}

// TestSpans: spans nest and can fail in every language. Go and TypeScript have attributes only through OpenTelemetry.
// Their two inner spans run in parallel.
func TestSpans(t *testing.T) {
	each(t, func(t *testing.T, l *language, wasm []byte) {
		if l.command {
			return
		}
		want := "attempt customer=c-1\n  outer\n    a amount=5 error: declined\n      log: in a\n    b\n"
		if description, isParallel := map[string]string{"go": "panic: declined", "typescript": "Error: declined"}[l.name]; isParallel {
			want = "attempt\n  outer\n    a error: " + description + "\n      log: in a\n    b\n"
		}
		p := load(t, wasm, guest.Options{})
		for range 2 {
			wantTelemetry(t, run(t, p, plain("spans", "")), want)
		}
	})
}

// TestTypeScriptSpansSurviveAwaitsHoweverTheyAreCalled: otherwise an unrelated .span( would decide which span a line belongs to.
func TestTypeScriptSpansSurviveAwaitsHoweverTheyAreCalled(t *testing.T) {
	t.Parallel()
	for _, span := range []string{`unit.span?.`, `unit["span"]`, `unit.span.bind(unit)`} {
		wasm, err := compileScript(t, map[string]string{
			"handler.js": `export default (_, unit) => ` + span + `("a", async () => { await null; console.log("in a"); });`,
		})
		if err != nil {
			t.Fatal(err)
		}
		wantTelemetry(t, run(t, load(t, wasm, guest.Options{}), plain("", "")), "attempt\n  a\n    log: in a\n")
	}
}

func TestTypeScriptOpenTelemetry(t *testing.T) {
	t.Parallel()
	wasm, err := pluginbuild.Compile(t.Context(), withPackages(t, "testdata/telemetry"))
	if err != nil {
		t.Fatal(err)
	}
	baggage := make(chan string, 2)
	api := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { baggage <- r.Header.Get("Baggage") }))
	defer api.Close()
	client := outbound.NewClient(outbound.Options{})
	defer client.Close()
	p := load(t, wasm, guest.Options{HTTP: client, Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(api.URL), guest.ToDatabase + "shop", guest.Random}})
	attempt := func(messageType string) host.Result {
		m, db := plain(messageType, api.URL), &spantext.Database{}
		m.Properties = map[string]string{"baggage": "customer=c%201,malformed"}
		res := p.Run(t.Context(), &host.Invocation{
			Queue: "orders", Unit: &model.Unit{Messages: []broker.Message{m}}, Attempt: 1, SQL: db,
			Trace: host.Traceparent("00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-00"), // not sampled
		})
		res.Statements = db.Statements
		return res
	}
	const order = `attempt customer=c 1
  order total=1.5 paid=false
    log: in order
    a (client) ids=[1,2] error: declined
      event: exception
      log: in a
      GET
    b
      log: in b
      log: in a timer
      log: in a generator
      SELECT 1
      late
counter orders plan=pro [2]
histogram size By [1 10] [0.5]
`
	wantTelemetry(t, attempt("order"), order+"dropped 1\n") // the observable gauge
	wantTelemetry(t, attempt("order"), order)
	audit := attempt("audit")
	root, counted := audit.Spans[0], audit.Telemetry.Metrics[0]
	got := []any{root.TraceID != [16]byte{}, root.Events[0].Tracestate, counted.Scope, counted.ScopeVersion, counted.OnCommit, audit.Telemetry.Dropped}
	if diff := cmp.Diff([]any{true, "vendor=7", "shop", "1.2", true, 0}, got); diff != "" {
		t.Errorf("- wanted, + got\n%s", diff)
	}
	wantTelemetry(t, attempt("own"), "attempt\n  log: true\n  log: own provider: charge\n")
	if t.Failed() {
		return
	}
	if got := <-baggage; got != "customer=c%201" {
		t.Errorf("the server got the baggage %q", got)
	}

	// Each attempt of a case replays the workflow on a new instance.
	r, err := cases.Open(wasm, compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return guest.Options{}, nil })
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	f, err := cases.Parse("ship.yaml", []byte(`cases:
  - name: ship
    steps:
      - {messages: [{message_type: flow}], want: {spans: [before pack, pack, pack > inside]}}
      - {after: 1h, want: {spans: [before send, send, send > inside]}}
      - {signal: {name: hurry}, want: {result: '"shipped"', spans: []}}
`))
	if err == nil {
		err = r.Each(t.Context(), f, func(string) bool { return true }, func(res *cases.Result) {
			for _, d := range res.Differences {
				t.Errorf("%s: want %s, got %s", d.Field, d.Want, d.Got)
			}
		})
	}
	if err != nil {
		t.Fatal(err)
	}
}
