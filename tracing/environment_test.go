package tracing

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// variables is an environment for tests; what it ignores it says in log.
func variables(log *lines, all map[string]string) environment {
	return environment{func(name string) string { return all[name] }, slog.New(slog.NewTextHandler(log, nil))}
}

// TestTheVariablesSayWhereSpansGo, and win over the file.
func TestTheVariablesSayWhereSpansGo(t *testing.T) {
	const all, own = "OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"
	for _, c := range []struct {
		name    string
		file    string
		set     map[string]string
		want    string // "": nowhere
		grpc    bool
		ignored int
	}{
		{name: "nothing"},
		{name: "the file", file: "http://file:4318", want: "http://file:4318/v1/traces"},
		{name: "the file, gRPC", file: "grpc://file:4317", want: "http://file:4317", grpc: true},
		{name: "the file, with a path", file: "https://file/otlp/", want: "https://file/otlp/v1/traces"},
		{name: "a variable wins", file: "http://file:4318", set: map[string]string{all: "http://env:4318"}, want: "http://env:4318/v1/traces"},
		{name: "that of the signal wins, as it is", set: map[string]string{all: "http://env:4318", own: "http://own:9/spans"}, want: "http://own:9/spans"},
		{name: "gRPC", set: map[string]string{all: "https://env:4317", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc"}, want: "https://env:4317", grpc: true},
		{name: "the protocol of the signal", set: map[string]string{all: "http://env:4318", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc", "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL": "http/protobuf"}, want: "http://env:4318/v1/traces"},
		{name: "the protocol for the file's endpoint", file: "http://file:4317", set: map[string]string{"OTEL_EXPORTER_OTLP_PROTOCOL": "grpc"}, want: "http://file:4317", grpc: true},
		{name: "none", file: "http://file:4318", set: map[string]string{"OTEL_TRACES_EXPORTER": "none"}},
		{name: "otlp alone", set: map[string]string{"OTEL_TRACES_EXPORTER": "otlp"}, want: "http://localhost:4318/v1/traces"},
		{name: "otlp alone, gRPC", set: map[string]string{"OTEL_TRACES_EXPORTER": "otlp", "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc"}, want: "http://localhost:4317", grpc: true},
		{name: "a bad endpoint", file: "http://file:4318", set: map[string]string{all: "env:4318"}, want: "http://file:4318/v1/traces", ignored: 1},
		{name: "a bad protocol", file: "http://file:4318", set: map[string]string{"OTEL_EXPORTER_OTLP_PROTOCOL": "thrift"}, want: "http://file:4318/v1/traces", ignored: 1},
		{name: "another exporter", file: "http://file:4318", set: map[string]string{"OTEL_TRACES_EXPORTER": "zipkin"}, want: "http://file:4318/v1/traces", ignored: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			var file *endpoint
			if c.file != "" {
				var err error
				if file, err = parseEndpoint(c.file); err != nil {
					t.Fatal(err)
				}
			}
			log := &lines{}
			got, url := variables(log, c.set).endpoint(signalTraces, file), ""
			if got != nil {
				url = got.of(signalTraces)
			}
			if url != c.want || got != nil && got.grpc != c.grpc || log.count("is ignored") != c.ignored {
				t.Errorf("got %q, want %q; the log: %s", url, c.want, log.String())
			}
		})
	}
}

func TestTheVariablesSayWhatIsSampled(t *testing.T) {
	for _, c := range []struct {
		sampler, arg string
		share        float64
		follow       bool
		ignored      int
	}{
		{"", "", 0.5, true, 0},
		{"always_on", "", 1, false, 0},
		{"always_off", "", -1, false, 0},
		{"traceidratio", "0.01", 0.01, false, 0},
		{"parentbased_always_on", "", 1, true, 0},
		{"parentbased_always_off", "", -1, true, 0},
		{"parentbased_traceidratio", "0.25", 0.25, true, 0},
		{"parentbased_traceidratio", "0", -1, true, 0},
		{"parentbased_traceidratio", "", 1, true, 0},
		{"traceidratio", "12", 1, false, 1},
		{"traceidratio", "NaN", 1, false, 1},
		{"jaeger_remote", "x", 0.5, true, 1},
	} {
		log := &lines{}
		share, follow := variables(log, map[string]string{"OTEL_TRACES_SAMPLER": c.sampler, "OTEL_TRACES_SAMPLER_ARG": c.arg}).sampler(0.5)
		if share != c.share || follow != c.follow || log.count("is ignored") != c.ignored {
			t.Errorf("%s %s: got %v, %v, want %v, %v; the log: %s", c.sampler, c.arg, share, follow, c.share, c.follow, log.String())
		}
	}
}

// TestTheVariablesAreObeyed sets them for the process, as operators do.
func TestTheVariablesAreObeyed(t *testing.T) {
	r := &receiver{}
	for name, value := range map[string]string{
		"OTEL_EXPORTER_OTLP_ENDPOINT": r.serveHTTP(t), "OTEL_EXPORTER_OTLP_HEADERS": "api-key=s3cret,x=1", "OTEL_EXPORTER_OTLP_COMPRESSION": "gzip",
		"OTEL_SERVICE_NAME": "shop-workers", "OTEL_RESOURCE_ATTRIBUTES": "deployment.environment.name=test,service.name=no,service.namespace=mine",
		"OTEL_TRACES_SAMPLER": "always_on", "OTEL_BSP_SCHEDULE_DELAY": "10", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE": "2",
	} {
		t.Setenv(name, value)
	}
	b := setup(t, func(o *PipelineOptions) { o.Getenv = os.Getenv })
	unsampled := message("m", 0, map[string]string{broker.PropertyTraceparent: producer[:53] + "00"})
	b.deliver([]broker.Message{unsampled}, host.Result{}, model.Committed)
	resource := map[string]string{}
	for _, a := range b.named("process orders").Resource.Attributes() {
		resource[string(a.Key)] = a.Value.AsString()
	}
	if resource["service.name"] != "shop-workers" || resource["deployment.environment.name"] != "test" || resource["service.namespace"] != "mine" {
		t.Errorf("resource: got %v", resource)
	}
	if got := count(r.all(), "process orders"); got != 1 {
		t.Errorf("the collector that the variable names got %d attempts, want 1", got)
	}
	if r.header.Get("Api-Key") != "s3cret" || r.header.Get("Content-Encoding") != "gzip" {
		t.Errorf("headers: got %v", r.header)
	}
	t.Setenv("OTEL_SDK_DISABLED", "true")
	if off := setup(t, func(o *PipelineOptions) { o.Getenv = os.Getenv }); off.Observer() != nil {
		t.Error("OTEL_SDK_DISABLED: something observes")
	}
}

// TestWhatCannotBeObeyedIsOneWarning, in the log of the host, and without a header.
func TestWhatCannotBeObeyedIsOneWarning(t *testing.T) {
	for _, c := range [][3]string{
		{"OTEL_EXPORTER_OTLP_HEADERS", "Authorization: Bearer s3cret", "must be comma-separated name=value"},
		{"OTEL_EXPORTER_OTLP_HEADERS", "Authorization: Basic s3cret==", "must be comma-separated name=value"},
		{"OTEL_EXPORTER_OTLP_LOGS_HEADERS", "key=s3cret%", "must be comma-separated name=value"},
		{"OTEL_EXPORTER_OTLP_LOGS_HEADERS", "Authorization: Basic s3cret==", "must be comma-separated name=value"},
		{"OTEL_EXPORTER_OTLP_TRACES_HEADERS", "key=s3cret%", "must be comma-separated name=value"},
		{"OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "5s", "cannot use a setting"},
		{"OTEL_EXPORTER_OTLP_LOGS_TIMEOUT", "5s", "cannot use a setting"},
		{"OTEL_EXPORTER_OTLP_LOGS_PROTOCOL", "http/json", "is ignored"},
		{"OTEL_PROPAGATORS", "b3", "is ignored"},
		{"OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE", "lowmemory", "expected cumulative or delta"},
		{"OTEL_BLRP_SCHEDULE_DELAY", "soon", "is ignored"},
	} {
		t.Run(c[0], func(t *testing.T) {
			t.Setenv(c[0], c[1])
			log, collector := &lines{}, (&receiver{}).serveHTTP(t)
			setup(t, func(o *PipelineOptions) {
				o.Getenv, o.OTLP, o.Log, o.GlobalErrorHandler = os.Getenv, collector, slog.New(slog.NewTextHandler(log, nil)), true
			})
			if log.count(c[2]) != 1 || log.count("s3cret") != 0 {
				t.Errorf("want one line with %q and no secret: %s", c[2], log.String())
			}
		})
	}
}

func TestTheVariablesLimitSpans(t *testing.T) {
	t.Setenv("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", "5")
	t.Setenv("OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT", "3")
	b := setup(t, func(o *PipelineOptions) { o.Getenv = os.Getenv })
	b.deliver([]broker.Message{message("größer", 0, nil)}, host.Result{}, model.Committed)
	if s := b.named("process orders"); len(s.Attributes) != 5 || s.DroppedAttributes == 0 || value(s, "messaging.message.id") != "grö" {
		t.Errorf("got %v and %d dropped, want five of three characters at most", s.Attributes, s.DroppedAttributes)
	}
}

func TestEachHostExportsUnderItsName(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Instance = "anna:7" })
	b.deliver([]broker.Message{message("m", 0, nil)}, host.Result{}, model.Committed)
	if got, _ := b.named("process orders").Resource.Set().Value("service.instance.id"); got.AsString() != "anna:7" {
		t.Errorf("service.instance.id: got %q", got.AsString())
	}
}

// TestACommandTriesItsCollectorOnce, though that asks for another try.
func TestACommandTriesItsCollectorOnce(t *testing.T) {
	var tries atomic.Int64
	busy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ContentLength > 0 {
			tries.Add(1)
		}
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer busy.Close()
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.SpansOnly, o.NoRetry = busy.URL, true, true })
	b.Produce("orders", &broker.Outgoing{}).End(model.Receipt{}, nil)
	if err := b.Flush(t.Context()); err != nil || tries.Load() != 1 {
		t.Errorf("got %d tries and %v, want one", tries.Load(), err)
	}
}
