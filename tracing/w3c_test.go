package tracing

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// malformedContexts are what other programs write, by the property that is wrong.
var malformedContexts = []struct{ name, value string }{
	{broker.PropertyTraceparent, "x"},
	{broker.PropertyTraceparent, " "},
	{broker.PropertyTraceparent, "00"},
	{broker.PropertyTraceparent, "null"},
	{broker.PropertyTraceparent, "4bf92f3577b34da6a3ce929d0e0e4736"},
	{broker.PropertyTraceparent, "00-0AF7651916CD43DD8448EB211C80319C-B7AD6B7169203331-01"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-1"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01-more"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-ff"},
	{broker.PropertyTraceparent, "ff-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"},
	{broker.PropertyTraceparent, "00-00000000000000000000000000000000-b7ad6b7169203331-01"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319c-0000000000000000-01"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319-b7ad6b7169203331-01"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b716920333-01"},
	{broker.PropertyTraceparent, "00_0af7651916cd43dd8448eb211c80319c_b7ad6b7169203331_01"},
	{broker.PropertyTraceparent, " 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01\n"},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01,00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"},
	{broker.PropertyTraceparent, `{"traceId":"0af7651916cd43dd8448eb211c80319c"}`},
	{broker.PropertyTraceparent, "00-0af7651916cd43dd8448eb211c8031\xff\xfe-b7ad6b7169203331-01"},
	{broker.PropertyTraceparent, strings.Repeat("0", model.MaxTraceContext)},
	{broker.PropertyTraceparent, strings.Repeat("-", model.MaxTraceContext)},
	{broker.PropertyTraceparent, "\x00\x01\x02"},
	{"Traceparent", "Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1"},
	{broker.PropertyTracestate, "novalue"},
	{broker.PropertyTracestate, "a=1,a=2"},
	{broker.PropertyTracestate, "=x"},
	{broker.PropertyTracestate, "A B=x"},
	{broker.PropertyTracestate, "a=\x00"},
	{broker.PropertyTracestate, "a=\xff"},
	{broker.PropertyTracestate, strings.Repeat("k=v,", 100)},
	{broker.PropertyBaggage, "novalue"},
	{broker.PropertyBaggage, "=x"},
	{broker.PropertyBaggage, "a b=c"},
	{broker.PropertyBaggage, "a=\"quoted\""},
	{broker.PropertyBaggage, "a=\x00"},
	{broker.PropertyBaggage, "a=é"},
	{broker.PropertyBaggage, "tenant=%zz"},
	{broker.PropertyBaggage, ",,,;;;==="},
	{broker.PropertyBaggage, strings.Repeat("a", model.MaxBaggage)},
}

// TestAMalformedContextStopsNothing: the attempt has its span, which shows what came, and what the handler sends has a proper context.
func TestAMalformedContextStopsNothing(t *testing.T) {
	for _, c := range malformedContexts {
		t.Run(fmt.Sprintf("%s %.40q", c.name, c.value), func(t *testing.T) {
			b := setup(t, nil)
			props := map[string]string{broker.PropertyTraceparent: producer}
			if strings.EqualFold(c.name, broker.PropertyTraceparent) {
				delete(props, broker.PropertyTraceparent)
			}
			props[c.name] = c.value
			tp, effects := b.deliver([]broker.Message{message("m1", 0, props)}, host.Result{Settlement: model.Settlement{
				Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: "next"}},
			}}, model.Committed)
			s := b.named("process orders")
			if got := traceparent(s.SpanContext); got != tp || !parse(t, tp).IsValid() {
				t.Errorf("the guest was told %q, the span is %q", tp, got)
			}
			if fromParent := s.Parent.IsValid(); fromParent == strings.EqualFold(c.name, broker.PropertyTraceparent) {
				t.Errorf("child of the producer: %v", fromParent)
			}
			var shown []string
			for _, a := range s.Attributes {
				if a.Key == attr.Malformed {
					shown = a.Value.AsStringSlice()
				}
			}
			if want := clean(strings.ToLower(c.name) + ": " + c.value); !slices.Equal(shown, []string{want}) {
				t.Errorf("the span shows %.200q, want %.100q", shown, want)
			}
			sent := effects[0].Message
			if err := model.CheckOutgoing(&sent, broker.DefaultMaxMessageSize); err != nil {
				t.Errorf("no queue takes what the handler sends: %v", err)
			}
			if !extract(sent.Properties).IsValid() || len(sent.Properties) != 1 {
				t.Errorf("what the handler sends carries %v, want a context and nothing malformed", sent.Properties)
			}
		})
	}
}

func TestBaggageGoesOn(t *testing.T) {
	const bag = "tenant=a%20b,user=7;secret=no"
	for _, c := range []struct {
		name     string
		incoming []string
		own      string
		want     string
	}{
		{"from the message", []string{bag}, "", bag},
		{"the handler's own stays", []string{bag}, "x=y", "x=y"},
		{"of messages that agree", []string{bag, bag}, "", bag},
		{"not of messages that differ", []string{bag, "tenant=c"}, "", ""},
		{"not of some of them", []string{bag, ""}, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := setup(t, nil)
			var in []broker.Message
			for i, bag := range c.incoming {
				props := map[string]string{broker.PropertyTraceparent: producer}
				if bag != "" {
					props["Baggage"] = bag
				}
				in = append(in, message(fmt.Sprint("m", i), 0, props))
			}
			var own map[string]string
			if c.own != "" {
				own = map[string]string{broker.PropertyBaggage: c.own}
			}
			_, effects := b.deliver(in, host.Result{Settlement: model.Settlement{Effects: []model.Effect{
				{Kind: model.EffectSendTo, Queue: "next", Message: broker.Outgoing{Properties: own}},
				{Kind: model.EffectSend, Conversation: "c"},
			}}}, model.Committed)
			if got := effects[0].Message.Properties[broker.PropertyBaggage]; got != c.want {
				t.Errorf("to a queue: got %q, want %q", got, c.want)
			}
			if got := effects[1].Message.Properties[broker.PropertyBaggage]; c.own == "" && got != c.want {
				t.Errorf("on a conversation: got %q, want %q", got, c.want)
			}
		})
	}
}

// TestATracestateThatNoQueueTakesIsCut: one that another program wrote as Tracestate may be longer than ours.
func TestATracestateThatNoQueueTakesIsCut(t *testing.T) {
	var long []string
	for i := range 32 {
		long = append(long, fmt.Sprintf("vendor%02d=%s", i, strings.Repeat("v", 30)))
	}
	m := broker.Outgoing{Properties: map[string]string{broker.PropertyTraceparent: producer, "Tracestate": strings.Join(long, ",")}}
	setup(t, nil).Produce("q", &m)
	got := strings.Split(m.Properties[broker.PropertyTracestate], ",")
	if len(m.Properties[broker.PropertyTracestate]) > model.MaxTraceContext || len(got) < 10 || !slices.Equal(got, long[:len(got)]) {
		t.Errorf("tracestate: got %d entries, want the first dozen", len(got))
	}
}

// TestAllAttemptsInOneTrace is telemetry.attempts: child.
func TestAllAttemptsInOneTrace(t *testing.T) {
	for name, props := range map[string]map[string]string{"with a producer": {broker.PropertyTraceparent: producer}, "without": nil} {
		t.Run(name, func(t *testing.T) {
			var own []trace.SpanContext
			for n := range 3 {
				b := setup(t, func(o *PipelineOptions) { o.OneTrace = true })
				m := message("m1", n, props)
				m.Resubmitted = 5
				tp, _ := b.deliver([]broker.Message{m}, host.Result{}, model.Committed)
				s := b.named("process orders")
				own = append(own, parse(t, tp))
				if s.SpanContext.TraceID() != own[0].TraceID() {
					t.Errorf("attempt %d is in a trace of its own", n+1)
				}
				want := own[0].SpanID()
				if props != nil {
					want = parse(t, producer).SpanID()
				}
				if got := s.Parent.SpanID(); got != want && (props != nil || n > 0) {
					t.Errorf("attempt %d: parent %s, want %s", n+1, got, want)
				}
				if n > 0 && (len(s.Links) != 1 || s.Links[0].SpanContext.SpanID() != own[n-1].SpanID()) {
					t.Errorf("attempt %d: links %v, want one to the attempt before", n+1, s.Links)
				}
			}
		})
	}
}
