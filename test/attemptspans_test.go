package test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/server"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/tracing"
)

// attemptEnding is one way for a job's attempts to end, in the terms of each kind of consumer.
type attemptEnding struct {
	name          string
	body, command string
	err           error
	httpStatus    int
	action        api.Action
	deliveries    int // max_delivery_count
	outcomes      []string
}

const hang = "sleep 50s"

var attemptEndings = []attemptEnding{
	{"commit", "commit", "commit", nil, 200, api.ActionComplete, 1, []string{"committed"}},
	{"retry", "error", "exit", errors.New("no"), 500, api.ActionAbandon, 2, []string{"rolled_back", "dead_lettered"}},
	{"postponement", "postpone", "", parley.Postpone(time.Hour), 409, api.ActionPostpone, 1, []string{"postponed"}},
	{"dead letter", "dead", "exit", parley.DeadLetter("Bad", ""), 410, api.ActionDeadLetter, 1, []string{"dead_lettered"}},
	{"cancel", hang, hang, nil, 200, api.ActionAbandon, 1, []string{"cancelled"}},
	{"lost lock", hang, hang, nil, 200, api.ActionComplete, 1, []string{"dead_lettered"}},
}

// attemptRig takes one job through one ending.
type attemptRig struct {
	*tracedHosts
	attemptEnding
	letGo   chan struct{} // closed to end a handler that hangs
	resumed chan struct{} // closed to end the stall of a reader

	receive func() (traceparent string, settle func()) // of an external consumer
}

func (x *attemptRig) config(plugin string) string {
	lock := "1m"
	if x.name == "lost lock" {
		lock = "2s"
	}
	return fmt.Sprintf(`host: {lease: %s, cache: %q, api: {listen: "127.0.0.1:0"}}
queues: [{name: in, jobs: {}, lock_duration: %[1]s, max_delivery_count: %[3]d, retry: {initial: 0s}}]
plugins: [%s]`, lock, compiled.Dir(), x.deliveries, plugin)
}

func (x *attemptRig) module(file func() string) {
	tier.NoRace(x.t)
	x.start(x.config(fmt.Sprintf("{name: p, queue: in, source: %q}", file())))
}

func (x *attemptRig) plugin() {
	x.module(func() string { return compiled.PluginFile(x.t, "../cmd/internal/cli/testdata/acts") })
}

func (x *attemptRig) work(ctx context.Context) {
	if x.body == hang {
		select {
		case <-x.letGo:
		case <-ctx.Done():
		}
	}
}

func (x *attemptRig) native() {
	handler := func(ctx context.Context, _ *parley.Message) error { x.work(ctx); return x.err }
	x.start(x.config(""), server.Handler{Queue: "in", Handler: parley.HandlerFunc(handler)})
}

func (x *attemptRig) push() {
	destination := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if x.work(x.t.Context()); x.action == api.ActionPostpone {
			w.Header().Set("Retry-After", "3600")
		}
		w.WriteHeader(x.httpStatus)
	}))
	x.t.Cleanup(destination.Close)
	x.start(x.config(fmt.Sprintf("{name: p, queue: in, push: {url: %q}}", destination.URL)))
}

func (x *attemptRig) goClient() {
	c, ctx := x.start(x.config("")).Client(), x.t.Context()
	x.receive = func() (string, func()) {
		m := must(c.Receive(ctx, api.ReceiveRequest{Path: "in", Wait: time.Minute}))[0]
		return m.Traceparent, func() {
			_, _ = c.Settle(ctx, api.SettleRequest{Path: "in", LockToken: m.LockToken, Settlement: api.Settlement{Action: x.action}})
		}
	}
}

// overHTTP receives from one host and settles on another.
func (x *attemptRig) overHTTP() {
	first, second := x.start(x.config("")), x.start(x.config(""))
	request := api.CreateTokenRequest{Name: "worker", Role: api.RoleManage}
	token := must(admin.New(first.Client()).CreateToken(asOperator(x.t), request)).Secret
	post := func(s *server.Server, path string) []byte {
		r := must(http.NewRequest(http.MethodPost, s.APIURL()+"/v1/queues/in/"+path, nil))
		r.Header.Set("Authorization", "Bearer "+token)
		response := must(http.DefaultClient.Do(r))
		defer response.Body.Close()
		return must(io.ReadAll(response.Body))
	}
	x.receive = func() (string, func()) {
		var got struct{ Items []api.Lock }
		check(json.Unmarshal(post(first, "receive?wait=1m"), &got))
		return got.Items[0].Traceparent, func() { post(second, "locks/"+got.Items[0].LockToken+"/"+string(x.action)) }
	}
}

func asOperator(t *testing.T) context.Context {
	return admin.WithPrincipal(t.Context(), api.Principal{Name: "test", Role: api.RoleManage})
}

func (x *attemptRig) stallReaders(s *server.Server) {
	var renewals atomic.Int32 // the first may only load the script
	inclient.Store(s.Client()).ObserveScripts(func(script string, _ time.Duration) {
		if script == "renew" && x.name == "lost lock" && renewals.Add(1) > 1 {
			<-x.resumed
		}
	})
}

// run returns the traceparents that an external consumer got.
func (x *attemptRig) run() (told []string) {
	b := inclient.Store(x.hosts[0].Client())
	resume := sync.OnceFunc(func() { close(x.resumed) })
	defer resume()
	x.send("a", x.body, map[string]string{"traceparent": senderSpan})
	for range x.outcomes {
		traceparent, settle := "", func() {}
		if x.receive != nil {
			traceparent, settle = x.receive()
			told = append(told, traceparent)
		}
		switch x.name {
		case "cancel":
			x.await("a", broker.JobRunning, "")
			must(b.CancelJob(x.t.Context(), "in", "a", ""))
			close(x.letGo)
		case "lost lock":
			x.await("a", broker.JobFailed, "")
			resume()
			redistest.Eventually(x.t, "the loss to be counted", func() bool { return x.count("parley_lease_losses_total", "") == 1 })
		}
		settle()
		settle() // as after a lost response
	}
	return told
}

func (x *attemptRig) wantOneOfEach(told []string) {
	t := x.t
	redistest.Eventually(t, "the attempts to be counted", func() bool { return x.count("parley_attempts_total", "") >= len(x.outcomes) })
	for _, outcome := range x.outcomes {
		all, these := x.count("parley_attempts_total", ""), x.count("parley_attempts_total", `parley_outcome="`+outcome)
		if all != len(x.outcomes) || these != 1 {
			t.Errorf("%d attempts are counted, %d of them as %s; want %v", all, these, outcome, x.outcomes)
		}
	}
	waits := x.count("parley_queue_wait_duration_seconds_count", `messaging_destination_name="in"`)
	if waits != len(x.outcomes) {
		t.Errorf("%d queue waits are counted, want %d", waits, len(x.outcomes))
	}
	x.stop()
	var outcomes []string
	for i, s := range x.named("process in") {
		outcome := attributeOf(s, "parley.outcome")
		outcomes = append(outcomes, outcome)
		if attributeOf(s, "parley.attempt") != strconv.Itoa(i+1) || attributeOf(s, "messaging.message.id") != "a" {
			t.Errorf("attempt %d has the attributes %v", i+1, s.Attributes)
		}
		if attributeOf(s, "parley.queue.wait.duration") == "" && x.name != "lost lock" {
			t.Errorf("attempt %d has no queue wait", i+1)
		}
		if s.Parent.TraceID().String() != senderTrace || (s.Status.Code == codes.Error) != (outcome == "dead_lettered") {
			t.Errorf("attempt %d is in trace %s, with the status %v", i+1, s.Parent.TraceID(), s.Status)
		}
		if i < len(told) && !strings.Contains(told[i], s.SpanContext.SpanID().String()) {
			t.Errorf("the consumer was told %q, but the span is %s", told[i], s.SpanContext.SpanID())
		}
		took, reason := s.EndTime.Sub(s.StartTime), attributeOf(s, "error.type")
		if told != nil && x.name == "lost lock" && (reason != model.ReasonLeaseLost || took <= 0) {
			t.Errorf("the lock expired after %v with %q", took, reason)
		}
	}
	if !slices.Equal(outcomes, x.outcomes) {
		t.Errorf("the spans are %v, want %v", outcomes, x.outcomes)
	}
}

func TestEachAttemptHasOneSpanAndOneCount(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "command.wasm")
	command := sync.OnceValue(func() string {
		build := exec.Command("go", "build", "-o", file, "../host/guest/testdata/command")
		build.Env = append(build.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS=-trimpath -buildvcs=false")
		check(build.Run())
		return file
	})
	for consumer, start := range map[string]func(*attemptRig){
		"plugin":       (*attemptRig).plugin,
		"WASI command": func(x *attemptRig) { x.body = x.command; x.module(command) },
		"native":       (*attemptRig).native,
		"push":         (*attemptRig).push,
		"Go client":    (*attemptRig).goClient,
		"HTTP":         (*attemptRig).overHTTP,
	} {
		for _, ending := range attemptEndings {
			if consumer == "WASI command" && ending.command == "" {
				continue // no exit code postpones
			}
			t.Run(consumer+"/"+ending.name, func(t *testing.T) {
				if consumer == "plugin" || consumer == "WASI command" {
					tier.Slow(t)
				}
				t.Parallel()
				x := &attemptRig{tracedHosts: newTracedHosts(t), attemptEnding: ending, letGo: make(chan struct{})}
				x.resumed, x.beforeRun = make(chan struct{}), x.stallReaders
				start(x)
				x.wantOneOfEach(x.run())
			})
		}
	}
}

// No host runs here, so the receive itself finds the expired lock.
func TestAGoConsumerWorksInTheSpanOfItsAttempt(t *testing.T) {
	t.Parallel()
	x, ctx := newTracedHosts(t), t.Context()
	x.start("queues: [{name: in}]")
	x.stop()
	telemetry := must(tracing.Setup(ctx, tracing.Options{TracerProvider: sdktrace.NewTracerProvider(sdktrace.WithSyncer(x))}))
	c := must(parley.Open(ctx, x.redis)).WithTelemetry(telemetry)
	defer c.Close()
	must(inclient.Store(c).Send(ctx, "in", api.Outgoing{}))
	must(c.Receive(ctx, api.ReceiveRequest{Path: "in", Lock: 100 * time.Millisecond}))
	var inside trace.SpanContext
	for d, err := range c.Messages(ctx, "in") {
		check(err)
		inside = trace.SpanContextFromContext(d.Context())
		check(d.Complete(ctx))
		break
	}
	check(telemetry.Shutdown(ctx))
	spans := x.named("process in")
	if len(spans) != 2 || attributeOf(spans[0], "error.type") != model.ReasonLeaseLost || !spans[1].SpanContext.Equal(inside) {
		t.Errorf("want a lost lock, and then the span %s; got %+v", inside.SpanID(), spans)
	}
}

func TestEveryHostPassesTraceContextOn(t *testing.T) {
	t.Parallel()
	for name, baggage := range map[string]string{"none": "a=1,b c,d=2", "metrics": "a=1,b c,d=2", "spans": "a=1,d=2"} {
		t.Run(name, func(t *testing.T) {
			x := newTracedHosts(t)
			x.telemetry = map[string]tracing.PipelineOptions{"metrics": {Prometheus: "127.0.0.1:0"}, "spans": x.telemetry}[name]
			forward := func(_ context.Context, m *parley.Message) error { return m.Send("out", parley.Outgoing{}) }
			s := x.start("queues: [{name: in}, {name: out}]", server.Handler{Queue: "in", Handler: parley.HandlerFunc(forward)})
			x.send("a", "", map[string]string{"Traceparent": senderSpan, "tracestate": "v=1", "baggage": "a=1,b c,d=2"})
			got := must(s.Client().Receive(t.Context(), api.ReceiveRequest{Path: "out", Wait: time.Minute}))[0].Stored.Properties
			if convert.TraceID(&broker.Message{Properties: got}) != senderTrace || got["tracestate"] != "v=1" || got["baggage"] != baggage {
				t.Errorf("the handler's message has the properties %v", got)
			}
		})
	}
}
