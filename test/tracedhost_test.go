package test

import (
	"context"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/server"
	"parley/internal/testkit/redistest"
	"parley/tracing"
)

const (
	senderTrace = "0af7651916cd43dd8448eb211c80319c"
	senderSpan  = "00-" + senderTrace + "-b7ad6b7169203331-01"
)

// tracedHosts are the hosts of one namespace, and the spans that they have exported.
type tracedHosts struct {
	*tracetest.InMemoryExporter
	t         *testing.T
	redis     client.Options
	telemetry tracing.PipelineOptions // of the next host
	variables map[string]string       // of the next host
	beforeRun func(*server.Server)    // may be nil
	hosts     []*server.Server
	stops     []func()
}

func newTracedHosts(t *testing.T) *tracedHosts {
	x := &tracedHosts{InMemoryExporter: tracetest.NewInMemoryExporter(), t: t}
	x.redis = client.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)}
	x.telemetry = tracing.PipelineOptions{Exporter: x, Prometheus: "127.0.0.1:0"}
	t.Cleanup(x.stop)
	return x
}

// Shutdown keeps the spans.
func (*tracedHosts) Shutdown(context.Context) error { return nil }

func (x *tracedHosts) start(yaml string, handlers ...server.Handler) *server.Server {
	variables := x.variables
	s := must(server.Open(x.t.Context(), server.Options{
		Config: must(config.Parse("parley.yaml", []byte(yaml))), Handlers: handlers, Redis: x.redis, Logger: quiet,
		Telemetry: x.telemetry, Getenv: func(name string) string { return variables[name] },
	}))
	if x.beforeRun != nil {
		x.beforeRun(s)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { check(s.Run(ctx)) })
	x.hosts, x.stops = append(x.hosts, s), append(x.stops, cancel, running.Wait)
	return s
}

// stop ends the hosts, which then have exported everything.
func (x *tracedHosts) stop() {
	for _, stop := range x.stops {
		stop()
	}
}

// send starts a job without a span of its own.
func (x *tracedHosts) send(id, body string, properties map[string]string) {
	m := api.Outgoing{MessageID: id, Body: []byte(body), Properties: properties}
	must(inclient.Store(x.hosts[0].Client()).Send(x.t.Context(), "in", m))
}

func (x *tracedHosts) await(id string, status broker.JobStatus, waitsFor string) (job broker.Job) {
	x.t.Helper()
	redistest.Eventually(x.t, "job "+id+" to be "+string(status), func() bool {
		job = must(inclient.Store(x.hosts[0].Client()).Job(x.t.Context(), "in", id, ""))
		return job.Status == status && strings.Contains(job.WaitsFor, waitsFor)
	})
	return job
}

// named returns the spans whose names have that prefix, in the order of their ends.
func (x *tracedHosts) named(prefix string) tracetest.SpanStubs {
	spans := slices.DeleteFunc(x.GetSpans(), func(s tracetest.SpanStub) bool { return !strings.HasPrefix(s.Name, prefix) })
	slices.SortStableFunc(spans, func(a, b tracetest.SpanStub) int { return a.EndTime.Compare(b.EndTime) })
	return spans
}

// count sums the series of a counter that contain label, over all hosts.
func (x *tracedHosts) count(metric, label string) (sum int) {
	for _, s := range x.hosts {
		response := must(http.Get("http://" + s.Telemetry().MetricsAddr() + "/metrics"))
		page := must(io.ReadAll(response.Body))
		check(response.Body.Close())
		for line := range strings.SplitSeq(string(page), "\n") {
			if strings.HasPrefix(line, metric+"{") && strings.Contains(line, label) {
				sum += must(strconv.Atoi(line[strings.LastIndexByte(line, ' ')+1:]))
			}
		}
	}
	return sum
}

func attributeOf(s tracetest.SpanStub, key attribute.Key) string {
	for _, a := range s.Attributes {
		if a.Key == key {
			return a.Value.String()
		}
	}
	return ""
}
