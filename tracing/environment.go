package tracing

import (
	"cmp"
	"log/slog"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// environment reads the standard OTEL_ variables. They override PipelineOptions, as the environment does everywhere in Parley. The exporters read
// OTEL_EXPORTER_OTLP_HEADERS, _TIMEOUT, _COMPRESSION, _CERTIFICATE and _CLIENT_… themselves. An unsupported value logs one warning and counts
// as unset.
type environment struct {
	get func(string) string // nil: there are no variables
	log *slog.Logger
}

// The signals, as spelled in variable names and OTLP paths.
const (
	signalTraces  = "traces"
	signalMetrics = "metrics"
	signalLogs    = "logs"
)

// value returns a variable without blanks around it, "" when it is not set.
func (e environment) value(name string) string {
	if e.get == nil {
		return ""
	}
	return strings.TrimSpace(e.get(name))
}

// of returns the variable of a signal, such as OTEL_EXPORTER_OTLP_TRACES_PROTOCOL, or else that for all signals.
func (e environment) of(signal, name string) (value, from string) {
	const prefix = "OTEL_EXPORTER_OTLP_"
	own := prefix + strings.ToUpper(signal) + "_" + name
	if v := e.value(own); v != "" {
		return v, own
	}
	return e.value(prefix + name), prefix + name
}

// ignored warns that a variable's value is ignored.
func (e environment) ignored(name, value, wants string) {
	e.log.Warn(name+" is ignored: expected "+wants, slog.String("value", value))
}

// fixed lists the variables for behavior that Parley cannot change, with the values that match that behavior.
var fixed = []struct {
	name   string
	values []string
}{
	{"OTEL_PROPAGATORS", []string{"tracecontext,baggage", "baggage,tracecontext"}},
	{"OTEL_METRICS_EXEMPLAR_FILTER", []string{"trace_based"}},
	{"OTEL_EXPORTER_OTLP_METRICS_DEFAULT_HISTOGRAM_AGGREGATION", []string{"explicit_bucket_histogram"}},
	{"OTEL_CONFIG_FILE", nil},
	{"OTEL_EVENT_ATTRIBUTE_COUNT_LIMIT", nil},
	{"OTEL_LINK_ATTRIBUTE_COUNT_LIMIT", nil},
}

// tellFixed warns about each variable in fixed that has an unsupported value.
func (e environment) tellFixed() {
	for _, f := range fixed {
		if v := e.value(f.name); v != "" && !slices.Contains(f.values, strings.ToLower(strings.ReplaceAll(v, " ", ""))) {
			e.ignored(f.name, v, cmp.Or(strings.Join(f.values, " or "), "no value"))
		}
	}
}

// disabled reports whether OTEL_SDK_DISABLED switches all telemetry off.
func (e environment) disabled() bool { return strings.EqualFold(e.value("OTEL_SDK_DISABLED"), "true") }

// prefersDeltas reports whether OTLP gets metrics with delta temporality.
func (e environment) prefersDeltas() bool {
	const name = "OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE"
	v := strings.ToLower(e.value(name))
	if v != "" && v != "cumulative" && v != "delta" {
		e.ignored(name, v, "cumulative or delta")
	}
	return v == "delta"
}

// millis returns a variable as a positive number of milliseconds, or the default otherwise.
func (e environment) millis(name string, otherwise time.Duration) time.Duration {
	return time.Duration(e.number(name, int(otherwise/time.Millisecond))) * time.Millisecond
}

// number returns a variable as a positive integer, or the default otherwise.
func (e environment) number(name string, otherwise int) int {
	v := e.value(name)
	if v == "" {
		return otherwise
	}
	n, err := strconv.Atoi(v)
	if err != nil || n <= 0 {
		e.ignored(name, v, "a whole number above 0")
		return otherwise
	}
	return n
}

// sampler is the share of new traces that is kept, and whether a producer's decision is followed.
func (e environment) sampler(ratio float64) (share float64, follow bool) {
	const name = "OTEL_TRACES_SAMPLER"
	v := strings.ToLower(e.value(name))
	kind, follow := strings.CutPrefix(v, "parentbased_")
	switch kind {
	case "":
		return ratio, true
	case "always_on":
		return 1, follow
	case "always_off":
		return -1, follow
	case "traceidratio":
		return e.ratio(), follow
	}
	e.ignored(name, v, "always_on, always_off or traceidratio, or one of them with the prefix parentbased_")
	return ratio, true
}

// samplesNothing reports whether the sampler is always_off, which unlike the ratio 0 also holds for failures.
func (e environment) samplesNothing() bool {
	return strings.HasSuffix(strings.ToLower(e.value("OTEL_TRACES_SAMPLER")), "always_off")
}

// ratio returns the argument of a ratio-based sampler.
func (e environment) ratio() float64 {
	const name = "OTEL_TRACES_SAMPLER_ARG"
	v := e.value(name)
	if v == "" {
		return 1
	}
	r, err := strconv.ParseFloat(v, 64)
	if err != nil || !(r >= 0 && r <= 1) {
		e.ignored(name, v, "a ratio from 0 to 1")
		return 1
	}
	if r == 0 {
		return -1 // sample nothing; 0 would mean the default of Options.Ratio
	}
	return r
}

// endpoint returns a signal's endpoint from the variables, or else otlp, which is already validated. nil means no export.
func (e environment) endpoint(signal string, otlp *endpoint) *endpoint {
	to := otlp
	text, from := e.of(signal, "ENDPOINT")
	if text != "" {
		parsed, err := parseEndpoint(e.withScheme(signal, text))
		if err != nil {
			e.ignored(from, text, "a URL such as http://localhost:4318")
		} else {
			parsed.exact = strings.Contains(from, strings.ToUpper(signal))
			to = parsed
		}
	}
	name := "OTEL_" + strings.ToUpper(signal) + "_EXPORTER"
	asked := e.value(name)
	switch asked {
	case "", "otlp":
	case "none":
		return nil
	default:
		e.ignored(name, asked, "otlp or none")
	}
	protocol, from := e.of(signal, "PROTOCOL")
	if to == nil && asked == "otlp" {
		port := cmp.Or(map[string]string{"grpc": "4317"}[protocol], "4318")
		to = &endpoint{url: &url.URL{Scheme: "http", Host: "localhost:" + port}}
	}
	if to == nil {
		return nil
	}
	if protocol == "http/json" && signal != signalTraces {
		e.ignored(from, protocol, "grpc or http/protobuf for "+signal+"; using http/protobuf")
	}
	own := *to // the signals share otlp
	switch protocol {
	case "":
	case "grpc", "http/protobuf", "http/json": // the exporter itself tells the last two apart
		own.grpc = protocol == "grpc"
	default:
		e.ignored(from, protocol, "grpc, http/protobuf or http/json")
	}
	return &own
}

// withScheme completes a gRPC endpoint given as HOST:PORT. OTLP says that it uses TLS unless OTEL_EXPORTER_OTLP_INSECURE is true.
func (e environment) withScheme(signal, endpoint string) string {
	if protocol, _ := e.of(signal, "PROTOCOL"); protocol != "grpc" || strings.Contains(endpoint, "://") {
		return endpoint
	}
	if insecure, _ := e.of(signal, "INSECURE"); strings.EqualFold(insecure, "true") {
		return "grpc://" + endpoint
	}
	return "grpcs://" + endpoint
}
