package hosttest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

var confirmationConfig = strings.Replace(warehouseConfig, "json: initiator", "json: any", 1)

// reserveAndConfirm has a request answered, and after a signal sends that signal's text and returns.
func reserveAndConfirm(w *flow.Workflow, _ string) (string, error) {
	dialog := stock(w)
	if _, err := dialog.Request("", "reserve", flow.Forever); err != nil {
		return "", err
	}
	return "confirmed", dialog.Send("", awaitSignal(w, "go"))
}

// bookkeeper does what a message says. It notes each confirmation that it handles, and how each dialog ends.
func (x *rig) bookkeeper() parley.Handler {
	return parley.HandlerFunc(func(ctx context.Context, m *parley.Message) error {
		switch body := string(m.Body); {
		case m.Kind == broker.KindDialogTimer:
			return m.Conversation().End()
		case body == "confirm":
			x.note(body)
			return nil
		case body == "end":
			return m.Conversation().End()
		case body == "dead and end":
			return errors.Join(m.DeadLetter("Unwanted", ""), m.Conversation().End())
		case body == "invalid reply":
			return m.Conversation().Send(parley.Outgoing{Type: "json", Body: []byte("{")})
		}
		return x.warehouse().Handle(ctx, m)
	})
}

// confirmation is the last message of the job o, while it waits for its service.
type confirmation struct {
	*rig
	number            int64
	service, workflow string    // handles
	poll              time.Time // the first of its flush
}

const serviceDLQ = "kids/$DeadLetterQueue"

// awaitConfirmation stops the service between its reply and the workflow's last message. before runs then, unless it is nil.
func (x *rig) awaitConfirmation(settings, body string, before func(confirmation)) confirmation {
	x.config = strings.Replace(confirmationConfig, "retention: on", "retention: on, "+settings, 1)
	stop := x.host(nil, x.bookkeeper())
	x.start("o", `""`)
	x.await("o", `waiting: signal "go"`)
	stop()
	c := confirmation{rig: x, service: x.endpoints("kids")[0].Handle, workflow: x.endpoints("in")[0].Handle}
	if before != nil {
		before(c)
	}
	x.signal("o", "go", `"`+body+`"`)
	c.poll = x.await("o", awaitsFlush).DueAt
	if before == nil {
		x.awaitServiceCounts(1, 0)
		waiting, err := x.Peek(x.ctx, "kids", 0, 1)
		x.check(err)
		c.number = waiting[0].SequenceNumber
	}
	return c
}

func (c confirmation) deadLetter() {
	c.check(c.DeadLetterMessage(c.ctx, "kids", c.number, "Poison", ""))
}

func (c confirmation) purge(path string) api.Purged {
	plan, err := admin.New(c.client).PlanPurge(c.ctx, api.PurgeRequest{Path: path})
	c.check(err)
	purged, err := admin.New(c.client).Purge(c.ctx, plan)
	c.check(err)
	return purged
}

func (c confirmation) end(req api.EndDialogRequest) (warning string) {
	req.Wait = time.Minute
	ended, err := c.client.EndDialog(c.ctx, req)
	c.check(err)
	return ended.Warning
}

func (c confirmation) settle(path string, s model.Settlement) {
	got, err := c.Receive(c.ctx, path, model.ReceiveOptions{Max: 1, Top: 1, Wait: time.Minute})
	c.check(err)
	result, err := c.Settle(c.ctx, path, got[0].Token, s)
	c.check(errors.Join(err, result.Err))
}

// cancelJob returns when its Error waits for the service.
func (c confirmation) cancelJob() {
	c.cancel("o")
	c.await("o", "cancelled")
	c.awaitError()
}

func (c confirmation) awaitError() {
	c.eventually("the Error", func() bool { return c.endpoints("kids")[0].State == broker.StateError })
}

func (c confirmation) wantWarning(warning string, isExpected bool) {
	c.Helper()
	c.equal("a warning in "+warning, strings.Contains(warning, "will not compensate"), isExpected)
}

func TestBothRulesHoldHoweverAMessageOfAWorkflowLeaves(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const (
		plain, parks = "on_dead_letter: continue", "on_dead_letter: park"
		completed    = `completed: "confirmed"`
		unhandled    = "error 127: service Warehouse has ended the dialog without handling send 2 of 2"
		removed      = "was dead-lettered, and then removed"
	)
	ways := []struct {
		name, settings, body string
		before, act          func(confirmation)
		job, service         string // how the job ends, and what the service's handler gets
	}{
		{"commit", plain, "confirm", nil, nil, completed, "confirm ended"},
		{"commit with an END", plain, "end", nil, nil, completed, ""},
		{"commit by a lock token", plain, "confirm", nil, func(c confirmation) { c.settle("kids", model.Settlement{}) }, completed, "ended"},
		{"commit despite a time to live", "default_message_time_to_live: 1ms", "confirm", nil, nil, completed, "confirm ended"},
		{
			"commit after a pause", plain, "confirm", func(c confirmation) { c.check(c.SetStatus(c.ctx, "kids", broker.QueueDisabled)) },
			func(c confirmation) { c.check(c.SetStatus(c.ctx, "kids", broker.QueueActive)) }, completed, "confirm ended",
		},

		{"END by a timer", plain, "confirm", nil, func(c confirmation) {
			c.check(c.Timer(c.ctx, c.service, time.Millisecond, "", "", time.Minute))
			c.awaitServiceCounts(2, 0)
		}, unhandled, ""},
		{"END during transmission", plain, "confirm", func(c confirmation) { c.check(c.SetStatus(c.ctx, "kids", broker.QueueDisabled)) }, func(c confirmation) {
			c.end(api.EndDialogRequest{Handle: c.service})
			c.check(c.SetStatus(c.ctx, "kids", broker.QueueActive))
		}, unhandled, ""},
		{"END beside a dead letter", plain, "dead and end", nil, nil, unhandled, ""},
		{"END of a parked side", parks, "confirm", nil, func(c confirmation) { c.deadLetter(); c.end(api.EndDialogRequest{Handle: c.service}) }, unhandled, ""},
		{"END WITH ERROR of the service's side", plain, "confirm", nil, func(c confirmation) {
			c.wantWarning(c.end(api.EndDialogRequest{Handle: c.service, ErrorCode: 5, Description: "no"}), true)
		}, "error 5: no", ""},
		{"END WITH ERROR of the workflow's side", plain, "confirm", nil, func(c confirmation) {
			c.wantWarning(c.end(api.EndDialogRequest{Handle: c.workflow, ErrorCode: 5, Description: "no"}), false)
			c.awaitError()
		}, "error 5: no", "5"},
		{"END of the workflow's side", plain, "confirm", nil, func(c confirmation) {
			c.end(api.EndDialogRequest{Handle: c.workflow})
			c.awaitError()
		}, "error 128: an operator", "128"},
		{"cleanup of the service's side", plain, "confirm", nil, func(c confirmation) {
			c.wantWarning(c.end(api.EndDialogRequest{Handle: c.service, Cleanup: true}), true)
			c.eventually("why the job waits", func() bool { return strings.Contains(c.shown("o").WaitsFor, "as after a cleanup") })
			c.wantWarning(c.end(api.EndDialogRequest{Handle: c.workflow, Cleanup: true}), true)
		}, "error -8426", ""},
		{"removal of the service", plain, "confirm", nil, func(c confirmation) {
			c.check(c.Remove(c.ctx, broker.Ref{Kind: broker.KindService, Name: "Warehouse"}))
			_, err := c.Apply(c.ctx, broker.Definitions{Services: []broker.Service{{Name: "Warehouse", Queue: "kids", Contracts: []string{"Stock"}}}}, false)
			c.check(err)
		}, "error -8470", ""},
		{"an invalid reply", plain, "invalid reply", nil, nil, "error 128: a message of the far side was rejected with error -8430", "-8430"},

		{"dead letter of the handler", plain, "dead", nil, nil, "dead-lettered: Unwanted", "127"},
		{"max_delivery_count", "max_delivery_count: 2", "poison", nil, nil, "dead-lettered: MaxDeliveryCountExceeded", "127"},
		{"dead letter of an operator", "on_dead_letter: end", "confirm", nil, confirmation.deadLetter, "dead-lettered: Poison", "127"},
		{"dead letter by a lock token", plain, "confirm", nil, func(c confirmation) {
			c.settle("kids", model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Odd"})
		}, "dead-lettered: Odd", "127"},
		{"purge", plain, "confirm", nil, func(c confirmation) { c.wantWarning(c.purge("kids").Warning, false) }, "was purged", "127"},
		{"deletion", plain, "confirm", nil, func(c confirmation) {
			c.equal("it is rejected", errors.Is(c.DeleteMessage(c.ctx, "kids", c.number), broker.ErrInSequence), true)
		}, completed, "confirm ended"},

		{"parked and resubmitted", parks, "confirm", nil, func(c confirmation) {
			c.deadLetter()
			again, err := c.Resubmit(c.ctx, serviceDLQ, c.number)
			c.check(err)
			c.equal("its deletion is rejected", errors.Is(c.DeleteMessage(c.ctx, "kids", again.SequenceNumber), broker.ErrInSequence), true)
		}, completed, "confirm ended"},
		{"parked and replayed", parks, "confirm", nil, func(c confirmation) {
			c.deadLetter()
			dead, err := c.Peek(c.ctx, serviceDLQ, 0, 1)
			c.check(err)
			c.check(c.CommitDead(c.ctx, serviceDLQ, &dead[0], nil, nil))
		}, completed, "ended"},
		{"parked and answered", parks, "confirm", nil, func(c confirmation) {
			c.deadLetter()
			c.settle(serviceDLQ, model.Settlement{Effects: []model.Effect{{Kind: model.EffectSend, Conversation: c.service}}})
		}, completed, "ended"},
		{"parked and received", parks, "confirm", nil, func(c confirmation) { c.deadLetter(); c.settle(serviceDLQ, model.Settlement{}) }, removed, "127"},
		{"parked and purged", parks, "confirm", nil, func(c confirmation) { c.deadLetter(); c.purge(serviceDLQ) }, removed, "127"},
		{"parked and deleted", parks, "confirm", nil, func(c confirmation) { c.deadLetter(); c.check(c.DeleteMessage(c.ctx, serviceDLQ, c.number)) }, removed, "127"},
		{"parked and discarded", parks, "confirm", nil, func(c confirmation) {
			c.deadLetter()
			_, err := c.Discard(c.ctx, serviceDLQ, model.DeadLetterWalk{Wanted: func(*broker.Message) bool { return true }}, 1)
			c.check(err)
		}, removed, "127"},

		{"overtaken by the job's Error", plain, "confirm", nil, confirmation.cancelJob, "cancelled", "129"},
		{"purged with that Error", plain, "confirm", nil, func(c confirmation) {
			c.cancelJob()
			purged := c.purge("kids")
			c.equal("purged", purged.Purged, 2)
			c.wantWarning(purged.Warning, true)
		}, "cancelled", ""},
		{"ended with that Error", plain, "confirm", nil, func(c confirmation) {
			c.cancelJob()
			c.equal("the Error's deletion is rejected", errors.Is(c.DeleteMessage(c.ctx, "kids", c.number+1), broker.ErrInSequence), true)
			c.wantWarning(c.end(api.EndDialogRequest{Handle: c.service}), true)
		}, "cancelled", ""},
		{"behind that Error, which is parked and purged", parks, "confirm", nil, func(c confirmation) {
			c.cancelJob()
			c.settle("kids", model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Odd"})
			c.purge(serviceDLQ)
		}, "cancelled", ""},
	}
	onBothTopologies(t, func(x *rig) {
		x.config = confirmationConfig
		x.host(parley.Workflow(reserveAndConfirm))
		for _, way := range ways {
			x.Log(way.name)
			c := x.awaitConfirmation(way.settings, way.body, way.before)
			if way.act != nil {
				way.act(c)
			}
			stop := x.host(nil, x.bookkeeper())
			job := x.await("o", way.job)
			x.equal(way.name+" has needed no poll", job.FinishedAt.Before(c.poll), true)
			x.dialogsEnd(way.service)
			// Only a reader turns the unread messages of an ended conversation into dead letters, and Ready does not count them.
			x.eventually("no waiting message", func() bool { info, err := x.Queue(x.ctx, "kids"); return err == nil && info.Bytes == 0 })
			stop()
			report, err := x.Audit(x.ctx)
			x.equal("audit after "+way.name, fmt.Sprint(report.Differences, err), "[] <nil>")
			c.purge(serviceDLQ)
		}
	})
}

func TestAWorkflowsErrorEndsItsUnit(t *testing.T) {
	t.Parallel()
	for name, isFiled := range map[string]bool{"unread": false, "filed": true} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t)
			x.config = confirmationConfig
			x.host(parley.Workflow(reserveAndConfirm))
			c := x.awaitConfirmation("on_dead_letter: continue", "confirm", nil)
			if isFiled {
				c.settle("kids", model.Settlement{Verdict: model.VerdictRelease})
			}
			c.cancelJob()
			reader, err := x.OpenReader(x.ctx, "kids", model.ReaderOptions{Slots: 1, Limit: 1})
			x.check(err)
			defer reader.Close(x.ctx)
			reply, err := reader.Turn(x.ctx, model.TurnRequest{Free: []int{0}, Empty: 1, Top: 10})
			x.check(err)
			unit := reply.Units[0].Messages
			x.equal("the unit has only the Error", len(unit) == 1 && unit[0].Kind == broker.KindError, true)
		})
	}
}

func TestAPurgeLeavesTheErrorOfALockedDialog(t *testing.T) {
	x := newRig(t)
	x.config = confirmationConfig
	x.host(parley.Workflow(reserveAndConfirm))
	c := x.awaitConfirmation("on_dead_letter: continue", "confirm", nil)
	held, err := x.Receive(x.ctx, "kids", model.ReceiveOptions{Max: 1, Top: 1})
	x.check(err)
	c.cancelJob()
	x.equal("purged", c.purge("kids").Purged, 0)
	_, err = x.Settle(x.ctx, "kids", held[0].Token, model.Settlement{})
	x.check(err)
	x.host(nil, x.bookkeeper())
	x.dialogsEnd("129")
}

func TestAPurgedEndDialogEndsTheServicesSide(t *testing.T) {
	x := newRig(t)
	x.config = confirmationConfig
	x.host(parley.Workflow(reserveAndConfirm))
	c := x.awaitConfirmation("on_dead_letter: continue", "confirm", nil)
	c.settle("kids", model.Settlement{})
	x.await("o", "completed")
	x.equal("purged", c.purge("kids").Purged, 1)
	x.dialogsEnd("")
}

func TestASendThatCrossesTheServicesEndFailsItsJob(t *testing.T) {
	x := newRig(t)
	x.config = warehouseConfig
	x.host(parley.Workflow(func(w *flow.Workflow, _ string) (string, error) {
		dialog := stock(w)
		_, _ = dialog.Request("", "reserve", flow.Forever)
		_ = dialog.Send("", "confirm")
		x.eventually("the service's commit", func() bool { return x.endpoints("kids")[0].Waiting == 0 })
		x.check(x.End(x.ctx, x.endpoints("kids")[0].Handle, model.Ending{}, time.Minute)) // after the send's outcome, and before its commit
		return "confirmed", nil
	}), x.bookkeeper())
	x.start("o", `""`)
	x.await("o", "error 127: service Warehouse has ended the dialog without handling send 2 of 2")
	x.dialogsEnd("")
}

func TestASecondReplyDoesNotHideAnUnhandledSend(t *testing.T) {
	x := newRig(t)
	x.config = warehouseConfig
	x.host(parley.Workflow(func(w *flow.Workflow, _ string) (string, error) {
		dialog := w.Dialog("stock", "Warehouse", flow.DialogOptions{Contract: "Stock", Lifetime: 3 * time.Second})
		return "confirmed", errors.Join(dialog.Send("", "reserve"), dialog.Send("", "confirm"))
	}))
	x.start("o", `""`)
	x.await("o", awaitsFlush)
	reply := model.Effect{Kind: model.EffectSend, Conversation: x.endpoints("kids")[0].Handle}
	confirmation{rig: x}.settle("kids", model.Settlement{Effects: []model.Effect{reply, reply}})
	x.await("o", "error -8489")
}

func TestAFirstMessageThatIsRejectedAtArrivalFailsItsJob(t *testing.T) {
	x := newRig(t)
	x.config = warehouseConfig
	x.host(parley.Workflow(x.sendAndEnd))
	x.check(x.SetStatus(x.ctx, "kids", broker.QueueDisabled))
	x.start("o", `"lamp lamp return"`)
	x.await("o", awaitsFlush)
	_, err := x.Apply(x.ctx, broker.Definitions{Services: []broker.Service{{Name: "Warehouse", Queue: "kids", Contracts: []string{broker.ContractDefault}}}}, false)
	x.check(errors.Join(err, x.SetStatus(x.ctx, "kids", broker.QueueActive)))
	x.await("o", "error -8408")
	x.dialogsEnd("undo")
}

func TestTheAdvisedRepairOfAPoisonedRequestCompensates(t *testing.T) {
	t.Parallel()
	for policy, commands := range map[string]string{
		"continue": "parley message dead-letter kids 2, then",
		"park":     "parley message dead-letter kids 2 and, with the manage role, parley message delete 'kids/$DeadLetterQueue' 2, then",
	} {
		t.Run(policy, func(t *testing.T) {
			x := newRig(t)
			x.config = confirmationConfig
			x.host(parley.Workflow(reserveAndConfirm))
			c := x.awaitConfirmation("on_dead_letter: "+policy, "poison", nil)
			x.host(nil, x.bookkeeper())
			var queue api.Queue
			x.eventually("an OFF queue", func() bool {
				var err error
				queue, err = admin.New(x.client).Queue(x.ctx, "kids")
				return err == nil && queue.Info.Status == broker.QueueOff
			})
			x.equal("the commands are in "+queue.Incidents[0].Remedy, strings.Contains(queue.Incidents[0].Remedy, commands), true)
			if c.deadLetter(); policy == "park" {
				x.check(x.DeleteMessage(x.ctx, serviceDLQ, c.number))
			}
			x.check(x.SetStatus(x.ctx, "kids", broker.QueueActive))
			x.await("o", "error 127")
			x.dialogsEnd("127")
		})
	}
}
