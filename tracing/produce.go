package tracing

import (
	"cmp"
	"context"
	"time"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/internal/model"
)

// production traces a send from outside a handler.
type production struct {
	t       *Pipeline
	to      peer
	message string
	count   int // of messages
	size    int
	parent  trace.SpanContext
	baggage string // inherited from the parent process
	ids     ids
	state   trace.TraceState
	isRoot  bool       // it starts a trace, because that of its parent is full
	live    trace.Span // of Options.TracerProvider; nil without one
	start   time.Time
	end     time.Time
	receipt model.Receipt
	err     error
}

// produce injects into m, which is about to be sent to the queue or conversation to, the context of a new PRODUCER span, which End emits.
// The parent is the context that m carries, or else the span and baggage of ctx. Without an exporter m is unchanged.
func (t *Pipeline) produce(ctx context.Context, to string, m *broker.Outgoing) *production {
	if !t.traces {
		return nil
	}
	p := &production{t: t, to: peer{destination: to}, message: m.MessageID, ids: randomIDs(), start: time.Now()}
	c := carriedBy(m.Properties)
	if c.parent == "" {
		if c = carriedByContext(ctx); c.parent == "" {
			c = t.ambient()
		}
		p.baggage = usableBaggage(c.baggage)
	}
	p.parent = c.context()
	parent := p.parent
	if p.state = parent.TraceState(); parent.IsSampled() {
		p.state, p.isRoot = extendChain(p.state, 0, 1, t.received.hasTrace(parent.TraceID()))
	}
	if p.isRoot {
		parent = trace.SpanContext{}
	}
	if parent.IsValid() {
		p.ids.trace = parent.TraceID()
	}
	if t.tracer != nil {
		p.live = t.startLive(parent, p.to.spanName("send"), trace.SpanKindProducer, p.start)
	}
	p.add(m)
	return p
}

// add gives m the context of p too.
func (p *production) add(m *broker.Outgoing) {
	p.count++
	p.size += len(m.Body)
	if sc := p.context(); sc.IsValid() { // a no-op TracerProvider gives a root no ids
		m.Properties = inject(m.Properties, sc, p.baggage)
	}
}

// free implements ended. It does nothing, because the sender may still use p.
func (p *production) free() {}

// context returns the span's context.
func (p *production) context() trace.SpanContext {
	if p.live != nil {
		return p.live.SpanContext().WithTraceState(p.state)
	}
	return contextOf(p.ids, p.t.flags(p.ids.trace, p.parent), p.state)
}

// ambient returns the trace context that the parent process passed in OpenTelemetry's environment variables.
func (t *Pipeline) ambient() carried {
	return carried{t.env.value("TRACEPARENT"), t.env.value("TRACESTATE"), t.env.value("BAGGAGE")}
}

// End emits the span with the send's receipt r or its error err. It does nothing on a nil production.
func (p *production) End(r model.Receipt, err error) {
	if p == nil || !p.context().IsSampled() {
		return
	}
	p.receipt, p.err, p.end = r, err, time.Now()
	p.t.queue(p)
}

// messageID returns the message's id, or "" for a batch.
func (p *production) messageID() string {
	if p.count > 1 {
		return ""
	}
	return cmp.Or(p.receipt.MessageID, p.message)
}

// emit makes the span.
func (p *production) emit() {
	s := &span{
		t: p.t, live: p.live, name: clean(p.to.spanName("send")), kind: trace.SpanKindProducer, context: p.context(), parent: p.parent, start: p.start, end: p.end,
		attributes: append(p.to.attributes("send", "send", p.messageID()), attr.BodySize.Int(p.size)),
	}
	if p.isRoot {
		s.startTrace(s.context)
	}
	if p.count > 1 {
		s.attributes = append(s.attributes, attr.BatchCount.Int(p.count))
	}
	if p.receipt.Unrouted && p.count == 1 {
		s.attributes = append(s.attributes, attr.Unrouted.Bool(true))
	}
	if p.err == nil {
		s.attributes = append(s.attributes, attr.SequenceNumber.Int64(p.receipt.SequenceNumber))
	} else {
		s.fail(p.err.Error())
	}
	s.export()
}
