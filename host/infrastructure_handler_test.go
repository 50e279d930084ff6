package host_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// handler handles all queues: it answers dialogs, sends on what is plain, and asks the broker about what it stages as a guest does.
type handler struct{ s *site }

func (handler) Digest() string              { return "d1" }
func (handler) Close(context.Context) error { return nil }

func (h handler) Run(ctx context.Context, inv *host.Invocation) host.Result {
	m := &inv.Unit.Messages[0]
	body := string(m.Body)
	h.s.attempt(inv.Queue, body, m)
	res := host.Result{}
	var e *model.Effect
	switch {
	case inv.Queue == "work" && m.Kind == broker.KindApp:
		e = &model.Effect{Kind: model.EffectSend, Conversation: m.Conversation, Message: broker.Outgoing{Body: []byte("re " + body)}}
	case inv.Queue == "plain":
		e = &model.Effect{Kind: model.EffectSendTo, Queue: "out", Message: broker.Outgoing{Body: []byte("out " + body)}}
	}
	if h.s.call.lease != 0 && body == "m1" {
		<-time.After(h.s.call.lease * 2 / 3) // so long that the lease must be renewed
	}
	if err := h.s.meanwhile(ctx, inv.Queue, body); err != nil {
		res.Fault = err
	}
	if e != nil {
		if err := inv.Effects.CheckEffect(ctx, inv.Unit, e); model.Unanswered(err) {
			return host.Result{Settlement: model.Settlement{Verdict: model.VerdictRelease}, Fault: fmt.Errorf("%w: %w", model.ErrNoAnswer, err)}
		} else if err != nil {
			return host.Result{Settlement: model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, FailText: err.Error()}}
		}
		res.Settlement.Effects = []model.Effect{*e}
	}
	return res
}

// attempt notes an attempt, and what the message counts; the grave's may be counted once, since its reader died. It is not if that
// reader's lease expired during an outage that the host saw.
func (s *site) attempt(queue, body string, m *broker.Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen[queue] = append(s.seen[queue], body)
	most := 0
	if queue == "grave" {
		most = 1
	}
	if m.DeliveryCount > most {
		s.counted = append(s.counted, fmt.Sprintf("%s on %s: %d deliveries, %d rollbacks", body, queue, m.DeliveryCount, m.PoisonCount))
	}
}

// meanwhile does what the host must notice: it changes the directory, and begins a dialog at a time when no turn asks for endpoints.
func (s *site) meanwhile(ctx context.Context, queue, body string) error {
	switch {
	case queue != "work" || !s.first(body):
	case body == "m0":
		_, err := s.admin.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("new", false)}}, false)
		return err
	case body == "m2":
		return s.dialog(ctx, "//work", "n0")
	}
	return nil
}

// first reports whether this is the first attempt at body on work.
func (s *site) first(body string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := 0
	for _, b := range s.seen["work"] {
		if b == body {
			n++
		}
	}
	return n == 1
}

// bodies are those of all attempts on a queue.
func (s *site) bodies(queue string) []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.seen[queue])
}
