package model

import (
	"strings"
	"testing"
	"time"

	"parley/broker"
)

func TestErrorPattern(t *testing.T) {
	for text, want := range map[string]string{
		"":                          "",
		"it broke":                  "it broke",
		"order 4711 is unknown":     "order # is unknown",
		"order 9 is unknown":        "order # is unknown",
		"Trap: out of bounds\nat x": "Trap: out of bounds",
		"no row 6f1d8a0e-9c11-4f0f-8a5b-7c9dabcdefab here": "no row # here",
		"no row deadbeef01 here":                           "no row # here",
		"http2: stream 17, at 0x1f":                        "http#: stream #, at #",
		"decade of cabbage":                                "decade of cabbage",
		"größe 12 für „x“ ":                                "größe # für „x“",
		"12:30:05.117 late":                                "#:#:#.# late",
	} {
		if got := ErrorPattern(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	if n := len(ErrorPattern(strings.Repeat("word ", 1000))); n > maxPattern+10 {
		t.Errorf("the pattern of a long error has %d bytes", n)
	}
}

// TestGroupOf: what differs in numbers only is one group, and each of the four fields makes another.
func TestGroupOf(t *testing.T) {
	at := time.UnixMilli(1_000_000)
	letter := func(change func(m *broker.Message)) DeadLetterGroup {
		m := broker.Message{SequenceNumber: 7, Type: "T", Dead: &broker.DeadLetter{
			Reason: "R", Description: "more than 10 deliveries", LastError: "HandlerError: no order 5", At: at,
			Attempts: []broker.Attempt{{Outcome: "HandlerError", Digest: "aa"}},
		}}
		if change != nil {
			change(&m)
		}
		return GroupOf(&m)
	}
	first := letter(nil)
	if first.Error != "HandlerError: no order #" || first.Digest != "aa" || len(first.ID) != 2*groupIDBytes {
		t.Errorf("got %+v", first)
	}
	same := letter(func(m *broker.Message) {
		m.SequenceNumber, m.Dead.LastError, m.Dead.At = 3, "HandlerError: no order 61", at.Add(-time.Second)
	})
	if same.ID != first.ID {
		t.Errorf("the same error is another group: %+v, %+v", first, same)
	}
	first.Add(same)
	if first.Count != 2 || first.Example != 3 || !first.First.Equal(at.Add(-time.Second)) || !first.Last.Equal(at) {
		t.Errorf("together: %+v", first)
	}
	for what, change := range map[string]func(m *broker.Message){
		"reason": func(m *broker.Message) { m.Dead.Reason = "S" },
		"type":   func(m *broker.Message) { m.Type = "U" },
		"plugin": func(m *broker.Message) { m.Dead.Attempts[0].Digest = "bb" },
		"error":  func(m *broker.Message) { m.Dead.LastError = "Trap: no order 5" },
	} {
		if letter(change).ID == first.ID {
			t.Errorf("another %s is the same group", what)
		}
	}
	asked := letter(func(m *broker.Message) {
		m.Dead.Description = "no price for 12 items"
		m.Dead.Attempts = append(m.Dead.Attempts, broker.Attempt{Outcome: OutcomeDeadLettered, Text: "R", Digest: "aa"})
	})
	if asked.Error != "no price for # items" {
		t.Errorf("what a handler gave up is grouped by %q, not by what it says", asked.Error)
	}
	if got := GroupOf(&broker.Message{}); got != (DeadLetterGroup{}) {
		t.Errorf("of a living message: %+v", got)
	}
}
