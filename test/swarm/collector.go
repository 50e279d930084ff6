package main

import (
	"net/http"
	"net/http/httptest"
)

// awayCollector starts a collector that is never available, and returns the variables of a host whose export queues soon fill.
func (w *world) awayCollector() []string {
	collector := httptest.NewServer(http.HandlerFunc(func(answer http.ResponseWriter, _ *http.Request) {
		answer.WriteHeader(http.StatusServiceUnavailable)
	}))
	w.t.Cleanup(collector.Close)
	return []string{
		"OTEL_EXPORTER_OTLP_ENDPOINT=" + collector.URL, "OTEL_METRICS_EXPORTER=none",
		"OTEL_BSP_MAX_QUEUE_SIZE=4", "OTEL_BSP_MAX_EXPORT_BATCH_SIZE=1", "OTEL_BLRP_MAX_QUEUE_SIZE=4", "OTEL_BLRP_MAX_EXPORT_BATCH_SIZE=1",
	}
}
