package test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/server"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestADeadLettersTraceIDFindsItsExceptionAtAnyRatio(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	const queues = "queues: [{name: in, max_delivery_count: 2, retry: {initial: 0s}}]\n"
	for consumer, c := range map[string]struct {
		start             func(*tracedHosts)
		evidence, service string
	}{
		"plugin": {func(x *tracedHosts) {
			x.start(queues + fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, service_name: billing, source: %q}]",
				compiled.Dir(), compiled.PluginFile(x.t, "../host/guest/testdata/verbs")))
		}, "verbs/main.go:", "billing"},
		"native": {func(x *tracedHosts) {
			x.start(queues, server.Handler{Queue: "in", Handler: parley.HandlerFunc(func(context.Context, *parley.Message) error { panic("no") })})
		}, "sampledfailures_test.go:", "parley"},
		"push": {func(x *tracedHosts) {
			destination := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, "out of stock", 500) }))
			x.t.Cleanup(destination.Close)
			x.start(queues + fmt.Sprintf("plugins: [{name: p, queue: in, service_name: hooks, push: {url: %q}}]", destination.URL))
		}, "out of stock", "hooks"},
		"worker": {func(x *tracedHosts) { x.start(queues) }, "worker.py", "parley"},
	} {
		t.Run(consumer, func(t *testing.T) {
			t.Parallel()
			x, ctx := newTracedHosts(t), t.Context()
			x.telemetry.Ratio = 1e-12
			c.start(x)
			x.send("a", "panic", nil)
			client := x.hosts[0].Client()
			for i := 0; consumer == "worker" && i < 2; i++ {
				m := must(client.Receive(ctx, api.ReceiveRequest{Path: "in", Wait: time.Minute}))[0]
				failure := api.Settlement{Action: api.ActionAbandon, Cause: `{"name": "KeyError", "stack": "File worker.py"}`}
				must(client.Settle(ctx, api.SettleRequest{Path: "in", LockToken: m.LockToken, Settlement: failure}))
			}
			var dead []broker.Message
			redistest.Eventually(t, "a dead letter", func() bool {
				dead = must(inclient.Store(client).Peek(ctx, broker.FormatDeadLetterPath("in"), 0, 1))
				return len(dead) == 1
			})
			x.stop()
			spans := x.named("process in")
			at := slices.IndexFunc(spans, func(s tracetest.SpanStub) bool {
				return s.SpanContext.TraceID().String() == dead[0].Dead.Attempts[1].TraceID
			})
			if len(spans) != 2 || at < 0 {
				t.Fatalf("the dead letter has the attempts %+v, and the spans are %+v", dead[0].Dead.Attempts, spans)
			}
			exception := spans[at].Events[0]
			if got := exception.Attributes[len(exception.Attributes)-1].Value.AsString(); exception.Name != "exception" || !strings.Contains(got, c.evidence) {
				t.Errorf("the event %s ends in %q, want %q", exception.Name, got, c.evidence)
			}
			for _, s := range x.GetSpans() {
				if got, _ := s.Resource.Set().Value("service.name"); got.AsString() != c.service {
					t.Errorf("%s is of the service %s, want %s", s.Name, got.AsString(), c.service)
				}
			}
		})
	}
}
