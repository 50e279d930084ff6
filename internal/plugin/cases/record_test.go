package cases

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/model"
)

// letter is a dead letter with something of everything, of which the last attempt ended so.
func letter(outcome, lastError string) *broker.Message {
	at := time.Date(2026, 3, 1, 8, 0, 0, 0, time.UTC)
	return &broker.Message{
		SequenceNumber: 7, MessageID: "m", SessionID: "s", Kind: broker.KindApp, Type: "//t/A", MessageSeq: -1, Validation: "N", Priority: 5, Status: broker.StatusDead,
		EnqueuedAt: at, DeliveryCount: 3, PoisonCount: 3, Body: []byte("a\u202eb"),
		Properties:         map[string]string{"n": "5", "text": "5", "raw": "\xff", "parley.resubmitted": "3"},
		PropertyTypes:      map[string]broker.PropertyType{"n": broker.PropertyInteger},
		StandardProperties: broker.StandardProperties{Subject: "x"},
		Dead: &broker.DeadLetter{Reason: "R", Description: "D", Source: "orders", At: at.Add(time.Hour), LastError: lastError, Attempts: []broker.Attempt{
			{At: at, Outcome: model.ReasonTrap}, {At: at.Add(time.Minute), Outcome: outcome},
		}},
	}
}

// TestRecord: what is written is read as the message that the handler had.
func TestRecord(t *testing.T) {
	for _, tc := range []struct {
		name     string
		m        *broker.Message
		failures int
		want     *Want
	}{
		{"a failure", letter(model.ReasonTrap, "Trap: unreachable\nmain.go:7"), 2, &Want{Outcome: RolledBack, LastError: "Trap: unreachable…"}},
		{"a single retry", letter(model.ReasonRetried, "Retried: later"), 2, &Want{Effects: Effects{{Effect: "message_retry", Message: new(0), Description: "later"}}}},
		{"a dead letter that was asked for", letter(model.OutcomeDeadLettered, "Trap: before"), 3, &Want{Outcome: DeadLettered, Reason: "R", Description: "D"}},
	} {
		text, err := Text(Record(tc.m, broker.GroupState{"k": []byte("1"), "raw": {0xff}}))
		if err != nil {
			t.Fatal(err)
		}
		if strings.ContainsRune(string(text), '\u202e') {
			t.Errorf("%s: it has a character that reverses text:\n%s", tc.name, text)
		}
		f, err := Parse("f.yaml", text)
		if err != nil {
			t.Fatalf("%s: %v\n%s", tc.name, err, text)
		}
		c := &f.Cases[0]
		want := Undead(tc.m)
		want.Status = broker.StatusReady
		if got := c.Steps[0].Messages[0].message(); want.DeliveryCount != tc.failures || !cmp.Equal(got, want) {
			t.Errorf("%s: the message is another one (-want +got):\n%s", tc.name, cmp.Diff(want, got))
		}
		if diff := cmp.Diff(tc.want, c.Steps[0].Want); diff != "" {
			t.Errorf("%s: it wants (-want +got):\n%s", tc.name, diff)
		}
		got := fmt.Sprintf("%s %v %q", c.Queue, c.Clock.Sub(tc.m.EnqueuedAt), valuesOf(c.State, c.StateBase64))
		if want := `orders 1m0s map["k":"1" "raw":"\xff"]`; got != want {
			t.Errorf("%s: got %s, want %s", tc.name, got, want)
		}
	}
	never := letter("", "")
	never.Dead.Attempts = nil
	if w := Record(never, nil).Cases[0].Steps[0].Want; w != nil {
		t.Errorf("of a message that no handler had it wants %+v", w)
	}
}
