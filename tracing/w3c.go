package tracing

import (
	"context"
	"encoding/hex"
	"strings"

	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"

	"parley/broker"
	"parley/internal/model"
)

var w3c propagation.TraceContext

// carried is a message's trace context, as raw property values.
type carried struct{ parent, state, baggage string }

// carriedBy finds the context in props. The names are matched case-insensitively, since producers of other languages write Traceparent too;
// the name as W3C spells it wins.
func carriedBy(props map[string]string) (c carried) {
	for k, v := range props {
		for _, f := range [...]struct {
			name string
			to   *string
		}{{broker.PropertyTraceparent, &c.parent}, {broker.PropertyTracestate, &c.state}, {broker.PropertyBaggage, &c.baggage}} {
			if len(k) == len(f.name) && (k == f.name || *f.to == "" && strings.EqualFold(k, f.name)) {
				*f.to = v
			}
		}
	}
	return c
}

// carriedByContext is the span and baggage of a Go caller.
func carriedByContext(ctx context.Context) carried {
	sc := trace.SpanContextFromContext(ctx)
	if !sc.IsValid() {
		return carried{}
	}
	return carried{traceparent(sc), stateOf(sc), baggage.FromContext(ctx).String()}
}

// context parses c. The result is invalid if the traceparent is missing or malformed. A malformed tracestate is just dropped.
func (c *carried) context() trace.SpanContext {
	if c.parent == "" {
		return trace.SpanContext{}
	}
	carrier := propagation.MapCarrier{broker.PropertyTraceparent: c.parent}
	if c.state != "" {
		carrier[broker.PropertyTracestate] = c.state
	}
	return trace.SpanContextFromContext(w3c.Extract(context.Background(), carrier))
}

// malformed lists the values of c that are not valid W3C, as "name: value", so that the span preserves them. sc is c.context().
func (c *carried) malformed(sc trace.SpanContext) (all []string) {
	if c.parent != "" && !sc.IsValid() {
		all = append(all, broker.PropertyTraceparent+": "+c.parent)
	}
	if c.state != "" {
		if _, err := trace.ParseTraceState(c.state); err != nil {
			all = append(all, broker.PropertyTracestate+": "+c.state)
		}
	}
	if c.baggage != "" && !properBaggage(c.baggage) {
		all = append(all, broker.PropertyBaggage+": "+c.baggage)
	}
	return all
}

// properBaggage reports whether s can be passed on.
func properBaggage(s string) bool {
	_, err := baggage.Parse(s)
	return err == nil && len(s) <= model.MaxBaggage
}

// usableBaggage returns s without the members that are malformed or exceed a limit.
func usableBaggage(s string) string {
	if s == "" || properBaggage(s) {
		return s
	}
	const maxMembers = 64 // that W3C Baggage guarantees
	var kept []string
	size := 0
	for member := range strings.SplitSeq(s, ",") {
		member = strings.TrimSpace(member)
		fits := len(kept) < maxMembers && size+len(member) <= model.MaxBaggage
		if member != "" && fits && properBaggage(member) {
			kept, size = append(kept, member), size+len(member)+1
		}
	}
	return strings.Join(kept, ",")
}

// parseTraceparent returns a context that is not valid if text is empty or malformed.
func parseTraceparent(text string) trace.SpanContext { return (&carried{parent: text}).context() }

// extract returns the context in props, which is not valid when there is none.
func extract(props map[string]string) trace.SpanContext {
	c := carriedBy(props)
	return c.context()
}

// inject returns a copy of props that carries sc in place of any context they had, and the baggage bag unless they have their own.
func inject(props map[string]string, sc trace.SpanContext, bag string) map[string]string {
	out := make(map[string]string, len(props)+3)
	for k, v := range props {
		if !strings.EqualFold(k, broker.PropertyTraceparent) && !strings.EqualFold(k, broker.PropertyTracestate) {
			out[k] = v
		}
		if strings.EqualFold(k, broker.PropertyBaggage) {
			bag = ""
		}
	}
	out[broker.PropertyTraceparent] = traceparent(sc)
	if s := stateOf(sc); s != "" {
		out[broker.PropertyTracestate] = s
	}
	if bag != "" {
		out[broker.PropertyBaggage] = bag
	}
	return out
}

// stateOf formats the tracestate of sc. If it exceeds the size limit, the last entries, which are the oldest, are dropped.
func stateOf(sc trace.SpanContext) string {
	s := sc.TraceState().String()
	for len(s) > model.MaxTraceContext {
		s = s[:max(0, strings.LastIndexByte(s, ','))]
	}
	return s
}

// traceparent formats sc, which must be valid.
func traceparent(sc trace.SpanContext) string {
	buf := [55]byte{0: '0', 1: '0', 2: '-', 35: '-', 52: '-'}
	traceID, spanID := sc.TraceID(), sc.SpanID()
	hex.Encode(buf[3:], traceID[:])
	hex.Encode(buf[36:], spanID[:])
	hex.Encode(buf[53:], []byte{byte(sc.TraceFlags() & (trace.FlagsSampled | trace.FlagsRandom))})
	return string(buf[:])
}
