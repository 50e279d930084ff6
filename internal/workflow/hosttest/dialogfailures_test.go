package hosttest

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

func warehouseWith(settings string) string {
	return strings.Replace(warehouseConfig, "retention: on", "retention: on, "+settings, 1)
}

// sendLines sends each word of its input, awaits a signal, and reads no reply.
func (x *rig) sendLines(w *flow.Workflow, lines string) (string, error) {
	x.undo(w, "undo")
	dialog := stock(w)
	for line := range strings.FieldsSeq(lines) {
		if err := dialog.Send("", line); err != nil {
			return "", err
		}
	}
	switch awaitSignal(w, "go") {
	case "restart":
		return "", w.Restart("")
	case "leave": // without a flush
		_, _ = dialog.Receive(0)
	}
	return "all booked", nil
}

func (x *rig) awaitServiceCounts(ready, dead int64) {
	x.Helper()
	x.eventually(fmt.Sprintf("%d ready messages and %d dead letters", ready, dead), func() bool {
		info, err := x.Queue(x.ctx, "kids")
		return err == nil && info.Counts.Ready == ready && info.Counts.DeadLetter == dead
	})
}

func (x *rig) skippedByService() (skipped int64) {
	x.check(x.Endpoints(x.ctx, "kids", "", func(e broker.Endpoint) bool {
		skipped += e.Skipped
		return true
	}))
	return skipped
}

func TestADeadLetterFailsBothSidesOfADialog(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, c := range map[string]struct {
		policy, ending string
		onError        func(*parley.Message) error
		deadLetters    int64
	}{
		"automatic end": {"end", `"return"`, func(*parley.Message) error { return nil }, 3},
		"own end":       {"continue", `"restart"`, func(m *parley.Message) error { return m.Conversation().End() }, 3},
		"dead Error":    {"continue", `"return"`, func(*parley.Message) error { return parley.DeadLetter("Unwanted", "") }, 4},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onBothTopologies(t, func(x *rig) {
				x.config = warehouseWith("on_dead_letter: " + c.policy)
				x.host(parley.Workflow(x.sendLines))
				x.start("o", `"line bad line line"`)
				x.awaitServiceCounts(4, 0)
				x.check(x.SetStatus(x.ctx, "in", broker.QueueOff)) // so the service ends while the workflow's Error is in transmission
				x.host(nil, parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
					if m.Kind == broker.KindError {
						code, _, _ := m.Failure()
						x.note(fmt.Sprint(code))
						return c.onError(m)
					}
					if x.note(string(m.Body)); string(m.Body) == "bad" {
						return parley.DeadLetter("No such item", "")
					}
					return nil
				}))
				x.awaitServiceCounts(0, c.deadLetters)
				x.equal("skipped", x.skippedByService(), 3)
				x.check(x.SetStatus(x.ctx, "in", broker.QueueActive))
				x.dialogsEnd("line bad 127")
				x.signal("o", "go", c.ending)
				job := x.await("o", "error 127: message 2 of queue kids was dead-lettered: No such item")
				x.equal("status and undo steps", []any{job.Status, x.noted()}, "[failed undo]")
			})
		})
	}
}

func TestADeadLetterKeepsTheErrorOfACancelledDialog(t *testing.T) {
	t.Parallel()
	for status, code := range map[broker.QueueStatus]string{broker.QueueOff: "127", broker.QueueActive: "129"} {
		t.Run(code, func(t *testing.T) {
			x := newRig(t)
			x.config = warehouseWith("on_dead_letter: end")
			x.host(parley.Workflow(x.order))
			x.start("o", `"poison"`)
			x.awaitServiceCounts(1, 0)
			x.check(x.SetStatus(x.ctx, "kids", status))
			x.cancel("o")
			x.await("o", "cancelled")
			x.check(x.DeadLetterMessage(x.ctx, "kids", 1, "Poison", ""))
			x.check(x.SetStatus(x.ctx, "kids", broker.QueueActive))
			x.host(nil, x.warehouse())
			x.dialogsEnd("undo " + code)
		})
	}
}

func TestADialogCountsWhatADeadLetterDiscards(t *testing.T) {
	x := newRig(t)
	x.config = warehouseWith("on_dead_letter: end")
	x.host(parley.Workflow(x.order))
	own, err := x.Begin(x.ctx, broker.Dialog{From: "Warehouse", To: "Warehouse", Contract: "Stock"})
	x.check(err)
	for range 3 {
		_, err = x.SendOn(x.ctx, own.Handle, broker.Outgoing{})
		x.check(err)
	}
	x.check(x.End(x.ctx, own.Handle, model.Ending{}, time.Minute))
	x.check(x.DeadLetterMessage(x.ctx, "kids", 1, "Poison", ""))
	x.equal("skipped", x.skippedByService(), 3)
}

func TestALateReplyOnADialogDoesNotFailItsService(t *testing.T) {
	t.Parallel()
	for ending, noted := range map[string]string{"completed": "ended", "cancelled": "undo 129"} {
		t.Run(ending, func(t *testing.T) {
			x := newRig(t)
			x.config = warehouseWith("poison_message_handling: {rollbacks: 1}")
			mayReply := make(chan struct{})
			x.host(parley.Workflow(x.sendLines), parley.HandlerFunc(func(ctx context.Context, m *parley.Message) error {
				select {
				case <-mayReply:
				case <-ctx.Done():
				}
				return x.warehouse().Handle(ctx, m)
			}))
			x.start("o", `"slow next"`)
			x.await("o", `waiting: signal "go"`)
			x.eventually("a running handler", func() bool {
				info, err := x.Queue(x.ctx, "kids")
				return err == nil && info.Counts.Locked > 0
			})
			if ending == "cancelled" {
				x.cancel("o")
			} else {
				x.signal("o", "go", `"leave"`)
			}
			x.await("o", ending)
			close(mayReply)
			x.dialogsEnd(noted)
			if ending == "completed" {
				x.awaitServiceCounts(0, 0)
			}
		})
	}
}

func TestADialogRejectsARequestBeforeTheLastReply(t *testing.T) {
	x := newRig(t)
	x.hostWithWarehouse(func(w *flow.Workflow, _ string) (string, error) {
		dialog := stock(w)
		_, _ = dialog.Request("", "silence", time.Millisecond)
		_, err := dialog.Request("", "lamp", flow.Forever)
		return "", err
	})
	x.start("o", `""`)
	x.await("o", "receive the late reply")
	x.dialogsEnd("128")
}

func TestAPurgedRequestFailsBothSidesOfADialog(t *testing.T) {
	x := newRig(t)
	x.config = warehouseConfig
	x.host(parley.Workflow(x.order))
	x.start("o", `"lamp"`)
	x.awaitServiceCounts(1, 0)
	_, err := x.Purge(x.ctx, "kids")
	x.check(err)
	x.await("o", "error 127: message 1 of queue kids was purged")
	x.host(nil, x.warehouse())
	x.dialogsEnd("undo 127")
}

func TestAServiceThatEndsADialogKeepsItsUnreadMessages(t *testing.T) {
	x := newRig(t)
	x.config = warehouseConfig
	x.host(parley.Workflow(x.sendLines))
	x.start("o", `"bad line"`)
	x.signal("o", "go", `"leave"`)
	x.awaitServiceCounts(3, 0)
	x.host(nil, parley.HandlerFunc(func(_ context.Context, m *parley.Message) error { return m.Conversation().End() }))
	x.awaitServiceCounts(0, 1)
	x.equal("skipped", x.skippedByService(), 1)
}

func TestAnUnreadErrorAfterTheReplyOfADialogFailsItsJob(t *testing.T) {
	x := newRig(t)
	x.hostWithWarehouse(x.order)
	x.start("o", `"lamp"`)
	x.await("o", `waiting: signal "paid"`)
	x.check(x.End(x.ctx, x.endpoints("kids")[0].Handle, model.Ending{Code: 410, Text: "the hold has expired"}, time.Minute))
	x.signal("o", "paid", `"yes"`)
	x.await("o", "error 410: the hold has expired")
	x.dialogsEnd("undo")
}
