package cli

import (
	"encoding/hex"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"

	collector "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	common "go.opentelemetry.io/proto/otlp/common/v1"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"
	"google.golang.org/protobuf/proto"

	"parley/internal/testkit/redistest"
)

// otlpCollector keeps the spans that come to it over HTTP.
type otlpCollector struct {
	t   *testing.T
	url string

	mu    sync.Mutex // guards spans
	spans []*otlp.Span
}

// newCollector starts a collector, and has every command of this test export to it.
func newCollector(t *testing.T) *otlpCollector {
	c := &otlpCollector{t: t}
	s := httptest.NewServer(c)
	t.Cleanup(s.Close)
	c.url = s.URL
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", s.URL)
	t.Setenv("OTEL_BSP_SCHEDULE_DELAY", "20")
	return c
}

// ServeHTTP takes spans, and is silent about the other signals.
func (c *otlpCollector) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/v1/traces" {
		return
	}
	body, err := io.ReadAll(r.Body)
	var request collector.ExportTraceServiceRequest
	if err == nil {
		err = proto.Unmarshal(body, &request)
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, of := range request.ResourceSpans {
		for _, in := range of.ScopeSpans {
			c.spans = append(c.spans, in.Spans...)
		}
	}
}

func (c *otlpCollector) all() []*otlp.Span {
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]*otlp.Span(nil), c.spans...)
}

// find returns the spans with that name and those attributes, given as name and value one after the other.
func (c *otlpCollector) find(name string, attributes ...string) (found []*otlp.Span) {
	for _, s := range c.all() {
		ok := s.Name == name
		for i := 0; i < len(attributes); i += 2 {
			ok = ok && attributeOf(s.Attributes, attributes[i]) == attributes[i+1]
		}
		if ok {
			found = append(found, s)
		}
	}
	return found
}

// await returns the spans that find finds, once one has come.
func (c *otlpCollector) await(name string, attributes ...string) []*otlp.Span {
	c.t.Helper()
	redistest.Eventually(c.t, "a span "+name+" "+strings.Join(attributes, " "), func() bool { return len(c.find(name, attributes...)) > 0 })
	return c.find(name, attributes...)
}

// attributeOf is an attribute as text, "" without it.
func attributeOf(all []*common.KeyValue, name string) string {
	for _, a := range all {
		if a.Key != name {
			continue
		}
		switch v := a.Value.Value.(type) {
		case *common.AnyValue_StringValue:
			return v.StringValue
		case *common.AnyValue_IntValue:
			return strconv.FormatInt(v.IntValue, 10)
		case *common.AnyValue_BoolValue:
			return strconv.FormatBool(v.BoolValue)
		}
	}
	return ""
}

// spanKey names a span, in its trace.
func spanKey(trace, span []byte) string {
	return hex.EncodeToString(trace) + "/" + hex.EncodeToString(span)
}
