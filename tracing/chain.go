package tracing

import (
	"encoding/binary"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"go.opentelemetry.io/otel/trace"
)

// This file bounds the trace of a chain of messages, such as a job that sends itself again. The tracestate entry chainKey counts the spans
// along the chain, because that also passes through workers and their instrumentation. The send that reaches the limit starts a new trace.
// Most traces have no chain, and their tracestate stays as it is.

const (
	chainKey    = "parley"
	spansPerHop = 1 + spansPerAttempt // with the send
)

// extendChain returns the tracestate of a sampled message that adds spans to a chain, and whether the trace has no room for it. Unless starts
// is set, a trace that counts no chain stays so.
func extendChain(state trace.TraceState, spans int, starts bool) (_ trace.TraceState, isFull bool) {
	before, err := strconv.ParseUint(state.Get(chainKey), 10, 31)
	if err != nil && !starts {
		return state, false
	}
	if before >= maxWorkflowSpans {
		return state.Delete(chainKey), true
	}
	state, _ = state.Insert(chainKey, strconv.Itoa(int(before)+spans)) // the entry is valid
	return state, false
}

// markAsStaged ends id in a checksum, by which the receiver knows that a handler sent the message. A false match only starts a count early.
func markAsStaged(id trace.SpanID) trace.SpanID {
	binary.BigEndian.PutUint16(id[6:], uint16(xxhash.Sum64(id[:6]))|1)
	return id
}

func wasStaged(sender trace.SpanContext) bool {
	return markAsStaged(sender.SpanID()) == sender.SpanID()
}

// startTrace makes s, the span of a send, the root of a trace that links to its parent.
func (s *span) startTrace(root trace.SpanContext) {
	s.link("previous_trace", s.parent)
	s.context, s.parent = root, trace.SpanContext{}
}
