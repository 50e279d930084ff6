package tracing

import (
	"context"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// Sender wraps s to emit a PRODUCER span for each call and inject its context into the messages. Messages that already carry a context get a child span
// of that context, one per distinct context. It also counts the messages. Without any telemetry it returns s.
func (t *Pipeline) Sender(s model.Sender) model.Sender {
	if t.Observer() == nil {
		return s
	}
	return tracedSender{s, t}
}

type tracedSender struct {
	model.Sender
	t *Pipeline
}

// Send implements model.Sender.
func (s tracedSender) Send(ctx context.Context, queue string, msgs ...broker.Outgoing) (receipts []model.Receipt, err error) {
	start := time.Now()
	if s.t.traces {
		receipts, err = s.sendWithSpans(ctx, queue, msgs)
	} else {
		receipts, err = s.Sender.Send(ctx, queue, msgs...)
	}
	s.t.metrics.clientSent(queue, len(msgs), start, err)
	return receipts, err
}

func (s tracedSender) sendWithSpans(ctx context.Context, queue string, msgs []broker.Outgoing) ([]model.Receipt, error) {
	msgs = slices.Clone(msgs) // do not modify the caller's messages
	shared := map[carried]*sharedSpan{}
	for i := range msgs {
		c := carriedBy(msgs[i].Properties)
		if p := shared[c]; p != nil {
			p.add(&msgs[i])
			continue
		}
		shared[c] = &sharedSpan{s.t.produce(ctx, queue, &msgs[i]), i}
	}
	receipts, err := s.Sender.Send(ctx, queue, msgs...)
	for _, p := range shared {
		var first model.Receipt
		if err == nil {
			first = receipts[p.first]
		}
		p.End(first, err)
	}
	return receipts, err
}

// sharedSpan is one span of a Send call, with the first message that it covers.
type sharedSpan struct {
	*production
	first int
}

// Dialogs returns d with a PRODUCER span for each message that is sent on a conversation. Without any telemetry it is d itself.
func (t *Pipeline) Dialogs(d model.Dialogs) model.Dialogs {
	if t.Observer() == nil {
		return d
	}
	return tracedDialogs{d, t}
}

type tracedDialogs struct {
	model.Dialogs
	t *Pipeline
}

// SendOn implements model.Dialogs.
func (d tracedDialogs) SendOn(ctx context.Context, handle string, m broker.Outgoing) (model.Receipt, error) {
	p := d.t.produce(ctx, "", &m)
	if p != nil && p.context().IsSampled() {
		e, _ := d.Dialogs.Endpoint(ctx, handle) // SendOn reports the error
		p.to = peer{e.FarService, handle, e.Group}
	}
	start := time.Now()
	r, err := d.Dialogs.SendOn(ctx, handle, m)
	d.t.metrics.clientSent("", 1, start, err)
	p.End(r, err)
	return r, err
}
