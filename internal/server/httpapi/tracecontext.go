package httpapi

import (
	"net/http"
	"strings"

	"parley/api"
	"parley/internal/model/caller"
)

func traceOf(header http.Header) caller.Trace {
	joined := func(name string) string { return strings.Join(header[name], ",") }
	return caller.Trace{Parent: joined("Traceparent"), State: joined("Tracestate"), Baggage: joined("Baggage")}
}

// addTraceContext gives m the request's trace context, unless it has its own.
func addTraceContext(header http.Header, m *api.Outgoing) { traceOf(header).AddTo(m) }
