package redisbroker

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// unattempted takes the notes of queue q as "id reason", up to that of a last dead letter that it makes itself.
func (x *rig) unattempted() (notes []string) {
	x.t.Helper()
	x.deadLetterAsOperator("last", "Last")
	ctx, cancel := context.WithTimeout(x.t.Context(), time.Minute)
	defer cancel()
	x.b.ExportUnattempted(ctx, func(_ context.Context, events []broker.Event) error {
		for _, e := range events {
			if e.Fields["message_id"] == "last" {
				cancel()
			} else {
				notes = append(notes, e.Fields["message_id"].(string)+" "+e.Fields["reason"].(string))
			}
		}
		return nil
	})
	return notes
}

func (x *rig) deadLetterAsOperator(id, reason string) {
	x.t.Helper()
	sent, err := x.b.Send(x.t.Context(), "q", broker.Outgoing{MessageID: id})
	x.ok(err)
	x.ok(x.b.DeadLetterMessage(x.t.Context(), "q", sent[0].SequenceNumber, reason, ""))
}

// A handler or an operator may give a reason that the broker uses too.
func TestADeadLetterIsNotedByWhoMadeItAndNotByItsReason(t *testing.T) {
	x := newRig(t, nil)
	x.configure("q", withZstd)
	for _, reason := range []string{"TTLExpiredException", model.ReasonCorruptBody} {
		x.send("q", 1, broker.Outgoing{MessageID: "handler"})
		x.settle("q", x.receive("q", model.ReceiveOptions{}), model.Settlement{Verdict: model.VerdictDeadLetter, Reason: reason})
		x.deadLetterAsOperator("operator", reason)
	}
	x.deadLetterAsOperator("verbose", strings.Repeat("r", model.MaxReasonChars))

	x.sendCorrupt("q", "")
	x.send("q", 1, broker.Outgoing{MessageID: "for a reader"})
	x.wantOrder("q", "for a reader")
	x.sendCorrupt("q", "")
	x.send("q", 1, broker.Outgoing{MessageID: "for a lock token"})
	x.settle("q", x.receive("q", model.ReceiveOptions{}), model.Settlement{})

	want := []string{"operator TTLExpiredException", "operator CorruptBody", "verbose " + strings.Repeat("r", 256), "bad CorruptBody", "bad CorruptBody"}
	if got := x.unattempted(); !slices.Equal(got, want) {
		t.Errorf("the notes are %.300q, want %q", got, want)
	}
}
