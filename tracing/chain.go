package tracing

import (
	"encoding/binary"
	"strconv"

	"github.com/cespare/xxhash/v2"
	"go.opentelemetry.io/otel/trace"
)

// This file bounds the trace of a chain of messages, such as a job that sends itself again, and of a fan-out. The tracestate entry chainKey counts the spans
// along the chain, because that also passes through workers and their instrumentation. The send that reaches the limit starts a new trace.
// Most traces have no chain, and their tracestate stays as it is.

const (
	chainKey    = "parley"
	spansPerHop = 1 + spansPerAttempt // with the send

	// maxNarrowFanOut is how many sends for each message count only as themselves. After more, every sibling may do as much as this one has.
	maxNarrowFanOut = 8
)

// extendChain returns the tracestate of a sampled message that is one of width sends, and whether the trace has no room for it. spans are those
// that the sender has made besides. Unless starts is set or the fan-out is wide, a trace that counts no chain stays so.
func extendChain(state trace.TraceState, spans, width int, starts bool) (_ trace.TraceState, isFull bool) {
	isWide := width > maxNarrowFanOut
	before, err := strconv.ParseUint(state.Get(chainKey), 10, 31)
	if err != nil && !starts && !isWide {
		return state, false
	}
	after := int(before) + spans + width*spansPerHop
	if isWide {
		after += int(before) * (width - 1)
	}
	if before >= maxWorkflowSpans || isWide && after > maxWorkflowSpans {
		return state.Delete(chainKey), true
	}
	state, _ = state.Insert(chainKey, strconv.Itoa(after)) // the entry is valid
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
