package model

import (
	"testing"
	"time"

	"parley/broker"
)

func TestADeadLetterSaysWhyByItsProperties(t *testing.T) {
	at := time.Date(2026, 3, 1, 12, 0, 0, 5e6, time.UTC)
	m := broker.Message{Dead: &broker.DeadLetter{Source: "orders", Reason: "R", At: at, LastError: "Trap: x", Attempts: []broker.Attempt{
		{At: at, Host: "web:1", Outcome: ReasonTrap, Text: "x", Digest: "ab", TraceID: "cd"}, {At: at, Outcome: ReasonHandlerError},
	}}}
	for name, want := range map[string]string{
		PropertyDeadLetterSource: "orders", PropertyDeadLetterReason: "R", PropertyDeadLetterDescription: "", PropertyLastError: "Trap: x",
		PropertyDeadLetterTime: "2026-03-01T12:00:00.005Z",
		PropertyAttempts: `[{"time":"2026-03-01T12:00:00.005Z","host":"web:1","outcome":"Trap","text":"x","sha256":"ab","trace_id":"cd"},` +
			`{"time":"2026-03-01T12:00:00.005Z","host":"","outcome":"HandlerError","text":"","sha256":"","trace_id":""}]`,
	} {
		if got, ok := DeadLetterProperty(&m, name); !ok || got != want {
			t.Errorf("%s is %q, %v; want %q", name, got, ok, want)
		}
		if !broker.SystemProperty(name) {
			t.Errorf("a sender could write %s", name)
		}
		if got, ok := DeadLetterProperty(new(broker.Message), name); ok {
			t.Errorf("a message that lives has %s = %q", name, got)
		}
	}
	if got, ok := DeadLetterProperty(&m, "parley.other"); ok {
		t.Errorf("there is a property %q", got)
	}
	m.Dead.Attempts = nil
	if got, _ := DeadLetterProperty(&m, PropertyAttempts); got != "[]" {
		t.Errorf("no attempts are %s", got)
	}
}
