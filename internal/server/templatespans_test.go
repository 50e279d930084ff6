package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley/broker"
	"parley/client"
	"parley/internal/testkit/tier"
	"parley/tracing"
)

type keptSpans struct{ *tracetest.InMemoryExporter }

// Shutdown keeps the spans.
func (keptSpans) Shutdown(context.Context) error { return nil }

func TestTheSpansOfATemplatesPluginHaveItsWaitAndNoSecret(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	api := httptest.NewServer(http.NotFoundHandler())
	defer api.Close()
	yaml := fmt.Sprintf(`{name: f, host: {cache: CACHE}, queues: [{name: results}], plugin_templates: [
  {name: "t-*", secret_key: 'env:FIRST', trace_paths: on, service_name: customers, queue: {max_delivery_count: 1}, capabilities: ["queue:results", "http:%s"]}]}`, api.URL)
	x := newTemplateRig(t, yaml)
	const secret = "hunter2 / ä"
	x.setSecret("t-a", secret)
	x.deploy("t-a", tenantModule(t))
	x.deploy("t-b", tenantModule(t))
	x.stop()

	before := time.Now()
	for _, id := range []string{"commits", "panics"} {
		x.send("t-a", broker.Outgoing{MessageID: id, Body: []byte("leak " + api.URL)})
	}
	x.send("t-b", broker.Outgoing{Body: []byte("sender")})
	sent, spans, page := time.Now(), keptSpans{tracetest.NewInMemoryExporter()}, http.Handler(nil)
	x.reloadRig = newReloadRig(t).start(yaml, Options{
		Redis: client.Options{URL: x.redis.URL()}, Getenv: func(name string) string { return map[string]string{"FIRST": firstKey}[name] },
		Telemetry: tracing.PipelineOptions{Exporter: spans, Page: func(h http.Handler) { page = h }},
	})
	x.awaitDrained("t-a")
	x.awaitDrained("t-b")
	metrics := httptest.NewRecorder()
	page.ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	if series := `parley_queue_wait_duration_seconds_count{`; strings.Count(metrics.Body.String(), series) != 1 || strings.Contains(metrics.Body.String(), `"t-a"`) {
		t.Errorf("the plugins share no series:\n%s", metrics.Body)
	}
	x.stop()

	var texts []string
	for _, s := range spans.GetSpans() {
		texts = append(texts, s.Name, s.Status.Description, s.Resource.String())
		attributes := s.Attributes
		for _, e := range s.Events {
			attributes = append(attributes, e.Attributes...)
		}
		for _, a := range attributes {
			texts = append(texts, string(a.Key)+"="+a.Value.String())
			if a.Key != "parley.queue.wait.duration" {
				continue
			}
			const slack = 250 * time.Millisecond // for a reply on a busy machine
			if wait := time.Duration(a.Value.AsFloat64() * float64(time.Second)); wait < s.StartTime.Sub(sent)-slack || wait > s.StartTime.Sub(before)+slack {
				t.Errorf("%s waited for %v, but began %v after its send", s.Name, wait, s.StartTime.Sub(sent))
			}
		}
	}
	all := strings.Join(texts, "\n")
	for _, want := range []string{"log ***", "stdout ***", "span ***", "panic ***", "url.path=/bot***/send\n", "parley.queue.wait.duration=", "service.name=customers"} {
		if !strings.Contains(all, want) {
			t.Errorf("no span has %q", want)
		}
	}
	for _, text := range texts {
		if strings.Contains(text, "hunter2") || strings.Contains(text, "key=query") {
			t.Errorf("a span has %q", text)
		}
	}
}
