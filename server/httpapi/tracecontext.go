package httpapi

import (
	"net/http"
	"strings"

	"parley/api"
	"parley/broker"
)

// addTraceContext gives m the request's trace context, unless it has its own. It shortens what no queue would take, because proxies and
// agents add these headers without the sender's knowledge.
func addTraceContext(header http.Header, m *api.Outgoing) {
	fill := func(name, value string) {
		if _, has := m.Properties[name]; !has && value != "" {
			_ = m.SetProperty(name, value) // a string is always a valid value
		}
	}
	if m.Properties[broker.PropertyTraceparent] == "" {
		if parent := strings.Join(header["Traceparent"], ","); parent != "" && len(parent) <= broker.MaxTraceContext {
			_ = m.SetProperty(broker.PropertyTraceparent, parent)
			fill(broker.PropertyTracestate, strings.Join(header["Tracestate"], ","))
		}
		fill(broker.PropertyBaggage, strings.Join(header["Baggage"], ","))
	}
	m.TruncateTraceContext()
}
