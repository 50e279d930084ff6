package tracing

import (
	"net/http/httptest"
	"testing"

	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
)

func TestARequestIsTheChildOfItsCallerAndTheParentOfItsMessages(t *testing.T) {
	b := setup(t, nil)
	r := httptest.NewRequest("POST", "/v1/queues/orders/messages", nil)
	r.Header.Set(broker.PropertyTraceparent, producer)
	b.ObserveRequest(r, "/v1/queues/{queue}/messages")(503)

	s := b.named("POST /v1/queues/{queue}/messages")
	if got := traceparent(s.Parent); got != producer {
		t.Errorf("parent: got %s, want the caller", got)
	}
	if got, want := r.Header.Get(broker.PropertyTraceparent), traceparent(s.SpanContext); got != want {
		t.Errorf("messages would carry %s, want %s", got, want)
	}
	if s.SpanKind != trace.SpanKindServer || s.Status.Code != codes.Error {
		t.Errorf("got kind %v and status %v, want a failed server span", s.SpanKind, s.Status.Code)
	}
}

func TestACommandsPrivateCallStartsNoTrace(t *testing.T) {
	b := setup(t, nil)
	const route = "/v1/commands/Namespace"
	r := httptest.NewRequest("POST", route, nil)
	b.ObserveRequest(r, route)(200)
	if spans := b.spans(); len(spans) > 0 {
		t.Fatalf("got %q", names(spans))
	}
	r.Header.Set(broker.PropertyTraceparent, producer)
	b.ObserveRequest(r, route)(200)
	if got := traceparent(b.named("POST " + route).Parent); got != producer {
		t.Errorf("parent: got %s, want the caller", got)
	}
}

func TestATracestateNeedsExactlyOneTraceparent(t *testing.T) {
	b := setup(t, nil)
	for count, isJoined := range []bool{false, true, false} {
		r := httptest.NewRequest("POST", "/v1/queues/orders/messages", nil)
		r.Header.Set(broker.PropertyTracestate, "vendor=1")
		for range count {
			r.Header.Add(broker.PropertyTraceparent, producer)
		}
		b.ObserveRequest(r, "/v1/queues/{queue}/messages")(201)
		hasTrace, hasState := r.Header.Get(broker.PropertyTraceparent)[:35] == producer[:35], r.Header.Get(broker.PropertyTracestate) != ""
		if hasTrace != isJoined || hasState != isJoined {
			t.Errorf("after %d traceparent headers, messages would carry %v", count, r.Header)
		}
	}
}
