package caller

import (
	"context"
	"maps"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// Trace is a W3C trace context, as its headers and environment variables have it.
type Trace struct{ Parent, State, Baggage string }

type traceKey struct{}

// WithTrace returns a context whose sends belong to t.
func WithTrace(ctx context.Context, t Trace) context.Context {
	return context.WithValue(ctx, traceKey{}, t)
}

// TraceOf returns the trace of ctx, or the zero Trace.
func TraceOf(ctx context.Context) Trace {
	t, _ := ctx.Value(traceKey{}).(Trace)
	return t
}

// AddTo gives m the trace context, unless it has its own. It shortens what no queue would take, because proxies and agents add these
// values without the sender's knowledge.
func (t Trace) AddTo(m *api.Outgoing) {
	fill := func(name, value string) {
		if _, has := m.Properties[name]; !has && value != "" {
			_ = m.SetProperty(name, value) // a string is always a valid value
		}
	}
	if m.Properties[broker.PropertyTraceparent] == "" {
		if t.Parent != "" && len(t.Parent) <= model.MaxTraceContext {
			_ = m.SetProperty(broker.PropertyTraceparent, t.Parent)
			fill(broker.PropertyTracestate, t.State)
		}
		fill(broker.PropertyBaggage, t.Baggage)
	}
	model.TruncateTraceContext(m)
}

// Traced returns m in the trace of ctx, if that has one.
func Traced(ctx context.Context, m api.Outgoing) api.Outgoing {
	if t := TraceOf(ctx); t != (Trace{}) {
		m.Properties = maps.Clone(m.Properties)
		t.AddTo(&m)
	}
	return m
}
