package postgres

import (
	"strings"
	"testing"
	"time"

	"parley/broker"
)

func TestAnOutboxRowsIntegerIsNotRounded(t *testing.T) {
	t.Parallel()
	row := outboxRow{properties: []byte(`{"big": 18446744073709551615}`)}
	if e, err := row.effect("q", time.Time{}); err == nil || !strings.Contains(err.Error(), `"big"`) || !strings.Contains(err.Error(), "send it as a string") {
		t.Errorf("got %v, %v", e.Message.Properties, err)
	}
	row = outboxRow{properties: []byte(`{"max": 9223372036854775807, "float": 2.0, "none": null}`)}
	e, err := row.effect("q", time.Time{})
	if p := e.Message.Properties; err != nil || len(p) != 2 || p["max"] != "9223372036854775807" || e.Message.PropertyTypes["float"] != broker.PropertyFloat {
		t.Errorf("got %v, %v", p, err)
	}
}

func TestAnOutboxRowsTracestateLosesLongEntriesFirst(t *testing.T) {
	t.Parallel()
	row := outboxRow{tracestate: "a=" + strings.Repeat("x", 600) + ",b=1"}
	if e, err := row.effect("q", time.Time{}); err != nil || e.Message.Properties[broker.PropertyTracestate] != "b=1" {
		t.Errorf("got %v, %v", e.Message.Properties, err)
	}
}
