package tracing

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
)

// request is an HTTP request that this process serves.
type request struct {
	t *Pipeline
	requestKey
	parent, context trace.SpanContext
	live            trace.Span // of Options.TracerProvider; nil without one
	start, end      time.Time
}

// requestKey says which series a request adds to.
type requestKey struct {
	method, route, scheme string
	status                int
}

// ObserveRequest starts measuring r, which matched the pattern route, and returns the function that takes its status. With tracing on, it sets
// r's traceparent header to the SERVER span, so that the messages that r sends become its children.
func (t *Pipeline) ObserveRequest(r *http.Request, route string) (end func(status int)) {
	if t.Observer() == nil {
		return func(int) {}
	}
	req := &request{t: t, requestKey: requestKey{method: r.Method, route: route, scheme: "http"}, start: time.Now()}
	if r.TLS != nil {
		req.scheme = "https"
	}
	if !slices.Contains(knownMethods, req.method) {
		req.method = "_OTHER"
	}
	if t.traces {
		req.identify(r.Header)
	}
	return req.finish
}

// ObserveRejectedWebhook counts an incoming delivery that got an error. webhook is "" if the host has none with the requested name.
func (t *Pipeline) ObserveRejectedWebhook(webhook, reason string) {
	if t.Observer() != nil && t.metrics != nil {
		t.metrics.webhooks.of(present(attr.Webhook.String(webhook), attr.Reason.String(reason))...).Add(1)
	}
}

// quietRoute matches the requests that start no trace: those by which workers receive and settle, which attempts have spans for, and the private calls
// of commands with --remote.
var quietRoute = regexp.MustCompile(`^/v1/(commands|queues/\{queue\}/(receive|settle|worker|tasks|locks))(/|$)`)

func (r *request) identify(header http.Header) {
	// As W3C says, two traceparent headers are no valid one, and a tracestate counts only beside a valid one.
	caller := carried{parent: strings.Join(header.Values(broker.PropertyTraceparent), ","), state: strings.Join(header.Values(broker.PropertyTracestate), ",")}
	r.parent = caller.context()
	if !r.parent.IsValid() {
		header.Del(broker.PropertyTracestate)
		if quietRoute.MatchString(r.route) {
			return
		}
	}
	if r.t.tracer != nil {
		r.live = r.t.startLive(r.parent, r.name(), trace.SpanKindServer, r.start)
		r.context = r.live.SpanContext()
	} else {
		own := randomIDs()
		if r.parent.IsValid() {
			own.trace = r.parent.TraceID()
		}
		r.context = contextOf(own, r.t.flags(own.trace, r.parent), r.parent.TraceState())
	}
	if r.context.IsValid() {
		header.Set(broker.PropertyTraceparent, traceparent(r.context))
	}
}

func (r *request) name() string { return r.method + " " + r.route }

func (r *request) finish(status int) {
	r.status, r.end = status, time.Now()
	var exemplar trace.SpanContext
	if r.context.IsSampled() {
		exemplar = r.context
	}
	if m := r.t.metrics; m != nil {
		h, ok := m.found.Load(r.requestKey)
		if !ok {
			h, _ = m.found.LoadOrStore(r.requestKey, m.requests.of(r.attributes()...))
		}
		h.(*histogram).record(r.end.Sub(r.start), exemplar, r.end)
	}
	if exemplar.IsValid() {
		r.t.queue(r)
	}
}

func (k requestKey) attributes() []attribute.KeyValue {
	return []attribute.KeyValue{attr.Method.String(k.method), attr.Route.String(k.route), attr.Scheme.String(k.scheme), attr.HTTPStatus.Int(k.status)}
}

func (r *request) emit() {
	s := &span{
		t: r.t, live: r.live, name: r.name(), kind: trace.SpanKindServer, context: r.context, parent: r.parent, start: r.start, end: r.end,
		attributes: r.attributes(),
	}
	if r.status >= http.StatusInternalServerError {
		s.attributes = append(s.attributes, attr.ErrorType.String(strconv.Itoa(r.status)))
		s.fail(http.StatusText(r.status))
	}
	s.export()
}

func (r *request) free() {}
