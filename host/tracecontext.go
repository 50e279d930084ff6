package host

import (
	"maps"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// traceContext is the W3C context in the properties of a message.
type traceContext struct{ parent, state, baggage string }

// traceContextOf matches names in any case, and leaves out values that a queue would reject.
func traceContextOf(properties map[string]string) (c traceContext) {
	for name, value := range properties {
		switch {
		case strings.EqualFold(name, broker.PropertyTraceparent) && len(value) <= model.MaxTraceContext:
			c.parent = value
		case strings.EqualFold(name, broker.PropertyTracestate) && len(value) <= model.MaxTraceContext:
			c.state = value
		case strings.EqualFold(name, broker.PropertyBaggage) && len(value) <= model.MaxBaggage:
			c.baggage = value
		}
	}
	return c
}

// passTraceContext copies the trace context that u's messages share to each effect that has none from the handler or an
// Observer. So a host with tracing off does not break a trace.
func passTraceContext(u *model.Unit, effects []model.Effect) {
	shared := traceContextOf(u.Messages[0].Properties)
	for i := 1; i < len(u.Messages); i++ {
		other := traceContextOf(u.Messages[i].Properties)
		if other.parent != shared.parent {
			shared.parent, shared.state = "", ""
		}
		if other.baggage != shared.baggage {
			shared.baggage = ""
		}
	}
	if shared == (traceContext{}) {
		return
	}
	for i := range effects {
		switch e := &effects[i]; e.Kind {
		case model.EffectSend, model.EffectSendTo, model.EffectSignal, model.EffectCancelJob, model.EffectChild,
			model.EffectTimer, model.EffectEnd:
			shared.addTo(&e.Message)
		}
	}
}

func (c traceContext) addTo(m *broker.Outgoing) {
	own := traceContextOf(m.Properties)
	if own.parent != "" {
		return
	}
	properties := make(map[string]string, len(m.Properties)+3) // the handler may share its map
	maps.Copy(properties, m.Properties)
	if c.parent != "" {
		properties[broker.PropertyTraceparent] = c.parent
	}
	if c.state != "" && own.state == "" {
		properties[broker.PropertyTracestate] = c.state
	}
	if c.baggage != "" && own.baggage == "" {
		properties[broker.PropertyBaggage] = c.baggage
	}
	m.Properties = properties
}
