package admin

import (
	"slices"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestRowsNameTypesStepsAndErrorCodes(t *testing.T) {
	const handle = "00000002-6f1d-8a0e-9c11-2f0f3a5b7c9d"
	var steps []broker.Step
	attempt := func(queue, id string, number int, outcome, step string) *broker.Step {
		steps = append(steps, broker.Step{
			Kind: model.StepAttempt, At: time.Unix(int64(len(steps)), 0), Queue: queue, MessageID: id, Attempt: number, Outcome: outcome, WorkflowStep: step,
		})
		return &steps[len(steps)-1]
	}
	attempt("shop", "o-1", 1, "committed", "workflow").Sent = []broker.SentStep{
		{To: handle, Service: "Warehouse", SpanID: "a", MessageType: "reserve"}, {Kind: model.StepEnd, To: handle, Service: "Warehouse", SpanID: "b", ErrorCode: 127},
	}
	steps[0].MessageType = "checkout"
	s := attempt("stock", handle+"/1", 1, "committed", "")
	s.Sender, s.Conversation, s.MessageType = "a", handle, "reserve"
	s = attempt("stock", handle+"/2", 1, "committed", "")
	s.Sender, s.Conversation, s.MessageType, s.ErrorCode = "b", handle, broker.TypeError, 127
	attempt("shop", "o-1", 1, "rolled_back", "step ship")
	attempt("shop", "o-1", 2, "rolled_back", "step ship")
	attempt("shop", "o-1", 3, "committed", "after step ship failed")
	attempt("shop", "o-1", 1, "rolled_back", "undo refund")
	attempt("shop", "o-1", 2, "committed", "undo refund (workflow failed)")

	var got []string
	for _, row := range (&trace{steps: steps, sendSpans: map[string]bool{"a": true, "b": true}}).rows() {
		got = append(got, row.Summary)
	}
	want := []string{
		"message o-1 (checkout) on shop", "workflow",
		"sent reserve to Warehouse", "dialog message reserve on stock", "reserve, attempt 1",
		"sent Error 127, which ends the dialog with Warehouse", "dialog message Error 127 on stock", "Error 127, attempt 1",
		"step ship", "step ship, attempt 2", "after step ship failed", "undo refund", "undo refund (workflow failed), attempt 2",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got  %q\nwant %q", got, want)
	}
}
