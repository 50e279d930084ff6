package tracing

import (
	"slices"

	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/internal/model"
)

// This file gives the messages that an attempt stages their trace context.

// send is a staged message with its own trace context, or an END or timer that will produce such a message.
type send struct {
	kind    string // model.StepEnd or StepTimer; "" for a message
	to      peer
	id      trace.SpanID
	live    trace.Span        // of Options.TracerProvider; it is ended only if the attempt commits
	root    trace.SpanContext // its context if it starts a trace, because that of the attempt is full
	message string            // its id, "" when the client will make one

	messageType string
	errorCode   int // of an END WITH ERROR
}

// injectInto gives each staged message, and each effect that makes the broker write one, the context of its own PRODUCER span. A context that the
// handler set is kept if it belongs to this trace and is not just a copy of the incoming one, or if it is passed on from one of a batch's messages.
func (at *attempt) injectInto(u *model.Unit, effects []model.Effect) {
	sends := 0
	for i := range effects {
		if _, produces := produced(u, &effects[i]); produces {
			sends++
		}
	}
	width := max(sends/max(at.messages, 1), 1)
	for i := range effects {
		e := &effects[i]
		kind, produces := produced(u, e)
		if !produces {
			continue
		}
		own := extract(e.Message.Properties)
		isOwn := own.IsValid() && own.TraceID() == at.context.TraceID() && own.SpanID() != at.lead.sender.SpanID()
		state, isFull := at.chainState(e, width)
		isSampled := at.samplesEffect(i, len(effects))
		if at.isPassedOn(own) {
			isOwn, isSampled, state, isFull = true, own.IsSampled(), own.TraceState(), false
			if isSampled {
				state, isFull = extendChain(state, 0, width, true)
			}
		}
		if isOwn && !isFull {
			kept := sampledIf(own, isSampled)
			if count := state.Get(chainKey); count != "" {
				state, _ = own.TraceState().Insert(chainKey, count) // the entry is valid
				kept = kept.WithTraceState(state)
			}
			if !kept.Equal(own) {
				e.Message.Properties = inject(e.Message.Properties, kept, "")
			}
			continue
		}
		s := send{kind: kind, id: childID(at.context, i), message: e.Message.MessageID, messageType: e.Message.Type, errorCode: e.Code}
		parent := sampledIf(at.context, isSampled)
		sc := contextOf(ids{parent.TraceID(), s.id}, parent.TraceFlags(), state)
		isFull = isFull && isSampled
		if isFull {
			sc, parent = sc.WithTraceID(hashed(s.id[:]).trace), trace.SpanContext{}
		}
		if at.live != nil {
			s.live = at.t.startLive(parent, s.operation(), trace.SpanKindProducer, at.ended)
			sc = s.live.SpanContext().WithTraceState(state)
			s.id = sc.SpanID()
		}
		if isFull {
			s.root = sc
		}
		e.Message.Properties = inject(e.Message.Properties, sc, at.baggage)
		if at.traced && (isSampled || sc.IsSampled()) {
			s.to = peerOf(e, u, effects)
			at.sends = append(at.sends, s)
		}
	}
}

// sampledIf clears the sampled flag of sc unless mayBe is set.
func sampledIf(sc trace.SpanContext, mayBe bool) trace.SpanContext {
	return sc.WithTraceFlags(sc.TraceFlags().WithSampled(mayBe && sc.IsSampled()))
}

// chainState is extendChain for a message that the attempt stages.
func (at *attempt) chainState(e *model.Effect, width int) (_ trace.TraceState, isFull bool) {
	if !at.traced {
		return at.context.TraceState(), false
	}
	spans := len(at.result.Spans) + len(at.result.Calls) + len(at.result.Statements)
	return extendChain(at.context.TraceState(), spans, width, e.Queue == at.queue || wasStaged(at.lead.sender))
}

// produced reports whether e results in a message, and the kind of step. Ending a conversation that the far side has already ended sends nothing.
func produced(u *model.Unit, e *model.Effect) (kind string, ok bool) {
	switch e.Kind {
	case model.EffectSend, model.EffectSendTo, model.EffectSignal, model.EffectCancelJob:
		return "", true
	case model.EffectChild:
		return "", e.Text != model.ChildCancel
	case model.EffectTimer:
		return model.StepTimer, e.After > 0 || e.Cron != ""
	case model.EffectEnd:
		return model.StepEnd, u == nil || !slices.ContainsFunc(u.Messages, func(m broker.Message) bool {
			return m.Conversation == e.Conversation && (m.Kind == broker.KindEndDialog || m.Kind == broker.KindError)
		})
	}
	return "", false
}
