package tracing

import (
	"testing"
	"time"

	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func TestEachCallIsAClientSpanWithTheIDThatWasSent(t *testing.T) {
	b := setup(t, nil)
	call := model.HTTPCall{Method: "POST", Scheme: "https", Host: "api.test", Port: 443, Status: 503, Start: epoch, End: epoch.Add(time.Second), SpanID: [8]byte{1}}
	odd := model.HTTPCall{Method: "BREW", Scheme: "http", Host: "pot.test", Port: 80, ErrorType: "timeout", Start: epoch, End: epoch, SpanID: [8]byte{2}}
	res := host.Result{Settlement: model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable}, Calls: []model.HTTPCall{call, odd}}
	b.deliver([]broker.Message{message("m1", 0, nil)}, res, model.Postponed)

	for name, want := range map[string]map[string]string{
		"POST":           {"http.request.method": "POST", "url.scheme": "https", "server.address": "api.test", "server.port": "443", "http.response.status_code": "503", "error.type": "503"},
		"HTTP":           {"http.request.method": "_OTHER", "error.type": "timeout"},
		"process orders": {"parley.outcome": "postponed", "error.type": model.ReasonRemoteUnavailable},
	} {
		s := b.named(name)
		for key, text := range want {
			if got := value(s, key); got != text {
				t.Errorf("%s of %s: got %q, want %q", key, name, got, text)
			}
		}
		if s.Status.Code != codes.Unset {
			t.Errorf("%s has the status %v; a postponement is not final", name, s.Status.Code)
		}
	}
	s := b.named("POST")
	if s.SpanKind != trace.SpanKindClient || s.SpanContext.SpanID() != call.SpanID || s.Parent.SpanID() != b.named("guest stock").SpanContext.SpanID() {
		t.Errorf("got kind %v, id %s and parent %s", s.SpanKind, s.SpanContext.SpanID(), s.Parent.SpanID())
	}
}
