package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
)

// longTraceEntry is the length above which W3C Trace Context has entries of tracestate removed first.
const longTraceEntry = 128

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
	truncateList(m, broker.PropertyTracestate, broker.MaxTraceContext, longTraceEntry)
	truncateList(m, broker.PropertyBaggage, broker.MaxBaggage, broker.MaxBaggage)
}

// truncateList removes whole entries from a comma-separated property until it fits limit: first those longer than long, and then the last.
func truncateList(m *api.Outgoing, name string, limit, long int) {
	if len(m.Properties[name]) <= limit {
		return
	}
	var entries []string
	size := -1
	for entry := range strings.SplitSeq(m.Properties[name], ",") {
		if entry = strings.TrimSpace(entry); entry != "" && size <= maxHeaderBytes {
			entries, size = append(entries, entry), size+len(entry)+1
		}
	}
	for _, longerThan := range []int{long, 0} {
		for i, entry := range slices.Backward(entries) {
			if size > limit && len(entry) > longerThan {
				entries[i], size = "", size-len(entry)-1
			}
		}
	}
	if m.Properties[name] = strings.Join(slices.DeleteFunc(entries, func(entry string) bool { return entry == "" }), ","); size <= 0 {
		delete(m.Properties, name)
	}
}
