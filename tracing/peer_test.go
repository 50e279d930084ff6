package tracing

import (
	"context"
	"testing"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

func TestSpansOfAConversationAreNamedAfterTheFarService(t *testing.T) {
	b := setup(t, nil)
	request := message("m1", 0, nil)
	request.Conversation, request.Group, request.FarService = "c1", "order-17", "//shop/Client"
	b.deliver([]broker.Message{request}, host.Result{Settlement: model.Settlement{Effects: []model.Effect{
		{Kind: model.EffectSend, Conversation: "c1"},
		{Kind: model.EffectEnd, Conversation: "c1"},
		{Kind: model.EffectBegin, Conversation: "c2", To: "//shop/Bills", Group: "bill-9"},
		{Kind: model.EffectSend, Conversation: "c2"},
		{Kind: model.EffectSend, Conversation: "c3"}, // a handle from state
	}}}, model.Committed)
	dialogs := b.Dialogs(stockDialogs{})
	if _, err := dialogs.SendOn(t.Context(), "c4", broker.Outgoing{}); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string][2]string{
		"send //shop/Client": {"//shop/Client", "c1"}, "end //shop/Client": {"//shop/Client", "c1"},
		"send //shop/Bills": {"//shop/Bills", "c2"}, "send": {"", "c3"}, "send //shop/Stock": {"//shop/Stock", "c4"},
	} {
		s := b.named(name)
		if got := [2]string{value(s, "messaging.destination.name"), value(s, "parley.conversation_handle")}; got != want {
			t.Errorf("%s: destination and conversation are %q, want %q", name, got, want)
		}
		if got, want := value(s, "parley.conversation_group"), map[string]string{"c1": "order-17", "c2": "bill-9"}[want[1]]; got != want {
			t.Errorf("%s: the group is %q, want %q", name, got, want)
		}
	}
}

// stockDialogs has every conversation lead to //shop/Stock.
type stockDialogs struct{ model.Dialogs }

func (stockDialogs) Endpoint(context.Context, string) (broker.Endpoint, error) {
	return broker.Endpoint{FarService: "//shop/Stock"}, nil
}

func (stockDialogs) SendOn(context.Context, string, broker.Outgoing) (model.Receipt, error) {
	return model.Receipt{}, nil
}

// TestAGRPCEndpointNeedsNoScheme: as the OTLP specification says, it then uses TLS unless OTEL_EXPORTER_OTLP_INSECURE is true.
func TestAGRPCEndpointNeedsNoScheme(t *testing.T) {
	for _, tc := range []struct{ endpoint, protocol, insecure, want string }{
		{"collector:4317", "grpc", "", "https://collector:4317"},
		{"collector:4317", "grpc", "TRUE", "http://collector:4317"},
		{"127.0.0.1:4317", "grpc", "true", "http://127.0.0.1:4317"},
		{"[::1]:4317", "grpc", "false", "https://[::1]:4317"},
		{"https://collector:4317", "grpc", "true", "https://collector:4317"},
		{"collector:4318", "http/protobuf", "", ""},
	} {
		var log lines
		got := ""
		if e := variables(&log, map[string]string{
			"OTEL_EXPORTER_OTLP_ENDPOINT": tc.endpoint, "OTEL_EXPORTER_OTLP_PROTOCOL": tc.protocol, "OTEL_EXPORTER_OTLP_INSECURE": tc.insecure,
		}).endpoint(signalTraces, nil); e != nil {
			got = e.of(signalTraces)
		}
		if warned := log.count("is ignored") > 0; got != tc.want || warned != (tc.want == "") {
			t.Errorf("%+v: got %q, and the log %q", tc, got, log.String())
		}
	}
}
