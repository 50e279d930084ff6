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
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/internal/workflow"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
	"parley/sdk/flow"
)

const warehouseConfig = `
message_types: [{name: json, validation: well_formed_json}]
contracts: [{name: Stock, messages: {DEFAULT: any, json: initiator}}]
services: [{name: Warehouse, queue: kids, contracts: [Stock]}]
queues:
  - {name: in, jobs: {}, max_delivery_count: 3, retry: {initial: 1ms, max: 2ms}}
  - {name: kids, retention: on, retry: {initial: 1ms, max: 2ms}}
`

// warehouse does what a request says, or returns it. It notes how each dialog ends.
func (x *rig) warehouse() parley.Handler {
	return parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
		switch body := string(m.Body); {
		case m.Kind == broker.KindEndDialog:
			x.note("ended")
		case m.Kind == broker.KindError:
			code, _, _ := m.Failure()
			x.note(fmt.Sprint(code))
		case body == "poison":
			return errors.New("out of order")
		case body == "dead":
			return parley.DeadLetter("Unwanted", "")
		case body == "flood":
			return m.Conversation().Send(parley.Outgoing{Body: make([]byte, 250<<10)})
		case body != "silence":
			return m.Conversation().Send(parley.Outgoing{Body: m.Body})
		}
		return nil
	})
}

func (x *rig) hostWithWarehouse(function func(*flow.Workflow, string) (string, error)) (stop func()) {
	x.config = warehouseConfig
	return x.host(parley.Workflow(function), x.warehouse())
}

func stock(w *flow.Workflow) *flow.Dialog {
	return w.Dialog("stock", "Warehouse", flow.DialogOptions{Contract: "Stock"})
}

// order makes its input a request, and then awaits the signal that says how it ends.
func (x *rig) order(w *flow.Workflow, request string) (string, error) {
	x.undo(w, "undo")
	reply, err := stock(w).Request("", request, flow.Forever)
	if err != nil {
		return "", err
	}
	if awaitSignal(w, "paid") == "no" {
		return "", errors.New("unpaid")
	}
	return string(reply.Body), nil
}

func (x *rig) endpoints(queue string) (open []broker.Endpoint) {
	x.check(x.Endpoints(x.ctx, queue, "", func(e broker.Endpoint) bool {
		if e.State != broker.StateClosed {
			open = append(open, e)
		}
		return true
	}))
	return open
}

// dialogsEnd waits until no endpoint is open, and checks and forgets what was noted.
func (x *rig) dialogsEnd(noted string) {
	x.Helper()
	x.eventually("closed endpoints", func() bool { return len(x.endpoints("")) == 0 })
	x.equal("undo steps and endings", x.noted(), noted)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.events = nil
}

func (x *rig) shown(id string) api.Job {
	job, err := admin.New(x.client).JobWithSteps(x.ctx, api.JobRef{Queue: "in", ID: id})
	x.check(err)
	return job
}

func TestADialogEndsWithItsJob(t *testing.T) {
	tier.Slow(t)
	test := func(x *rig) {
		x.hostWithWarehouse(x.order)
		for _, ending := range []struct {
			act   func()
			noted string
		}{
			{func() { x.signal("o", "paid", `"yes"`); x.await("o", `completed: "lamp"`) }, "ended"},
			{func() { x.signal("o", "paid", `"no"`) }, "undo 128"},
			{func() { x.cancel("o") }, "undo 129"},
			{func() { _, err := x.ForceCancelJob(x.ctx, "in", "o", ""); x.check(err) }, "129"},
			{func() {
				plan, err := admin.New(x.client).PlanPurge(x.ctx, api.PurgeRequest{Path: "in"})
				x.check(err)
				_, err = admin.New(x.client).Purge(x.ctx, plan)
				x.check(err)
			}, "129"},
			{func() { x.check(x.DeleteQueue(x.ctx, "in")) }, "-8470"},
		} {
			x.start("o", `"lamp"`)
			x.await("o", `waiting: signal "paid"`)
			x.equal("timeline", x.timeline("o"), `send stock completed; receive stock completed "lamp"; signal paid waiting`)
			ending.act()
			x.dialogsEnd(ending.noted)
		}
		x.eventually("nothing in transmission to the deleted queue", func() bool {
			info, err := x.Queue(x.ctx, "kids")
			return err == nil && info.Counts.Transmission == 0
		})
	}
	onBothTopologies(t, test)
	t.Run("embedded", func(t *testing.T) { test(newEmbeddedRig(t)) })
}

func TestEndingAPoisonedRequestUndoesItsJob(t *testing.T) {
	onBothTopologies(t, func(x *rig) {
		x.hostWithWarehouse(x.order)
		x.start("o", `"poison"`)
		const waits = `a reply on dialog "stock" (the queue kids of service Warehouse is off)`
		x.eventually(waits, func() bool { return x.shown("o").WaitsFor == waits })
		for _, id := range []string{"next", "impatient"} {
			x.start(id, `"lamp"`)
			x.eventually(waits, func() bool { return x.shown(id).WaitsFor == waits })
		}
		x.cancel("impatient")
		x.await("impatient", "cancelled")

		job := x.shown("o")
		dialog, err := admin.New(x.client).Dialog(x.ctx, job.Steps[0].Conversation.ConversationID, 1)
		x.check(err)
		x.check(x.End(x.ctx, dialog.FarHandle, model.Ending{Code: 127, Text: `no "<&>"`}, time.Minute))
		x.await("o", `dialog "stock" failed with error 127: no "<&>"`)
		x.check(x.SetStatus(x.ctx, "kids", broker.QueueActive))
		x.eventually("the cancelled job's Error", func() bool { return strings.Contains(x.noted(), "129") })
		x.signal("next", "paid", `"yes"`)
		x.dialogsEnd("undo undo 129 ended")
		dialog, err = admin.New(x.client).Dialog(x.ctx, dialog.FarHandle, 1)
		x.check(err)
		x.equal("the job of the service's side", dialog.Job, &api.JobRef{Queue: "in", ID: "o", UID: job.UID})
	})
}

func TestAFailedDialogThrows(t *testing.T) {
	tier.Slow(t)
	onBothTopologies(t, func(x *rig) {
		x.hostWithWarehouse(func(w *flow.Workflow, request string) (string, error) {
			options, messageType := flow.DialogOptions{Contract: "Stock"}, ""
			switch w.ID() {
			case "expires":
				options.Lifetime = time.Second
			case "invalid":
				messageType = "json"
			}
			dialog := w.Dialog("stock", "Warehouse", options)
			var err error
			for err == nil {
				_, err = dialog.Request(messageType, request, flow.Forever)
			}
			_, again := dialog.Receive(flow.Forever)
			x.equal("later calls", []error{again, dialog.Send("", nil)}, []error{err, err})
			return "", err
		})
		for _, c := range [][4]string{
			{"dead", "dead", "error 127: message 1 of queue kids was dead-lettered: Unwanted", "127"},
			{"invalid", "{", "error -8430", ""},
			{"flooded", "flood", "does not fit in the workflow's journal", "128"},
		} {
			x.start(c[0], `"`+c[1]+`"`)
			x.await(c[0], c[2])
			x.dialogsEnd(c[3])
		}

		x.start("o", `"silence"`)
		x.eventually("both sides", func() bool { return len(x.endpoints("")) == 2 })
		own := x.endpoints("in")[0].Handle
		_, err := x.SendOn(x.ctx, own, broker.Outgoing{})
		x.equal("an outsider's send is rejected", errors.Is(err, broker.ErrNotForJobs), true)
		x.check(x.End(x.ctx, own, model.Ending{Code: 5, Text: "stop"}, time.Minute))
		x.await("o", "error 5: stop")
		x.dialogsEnd("5")

		x.start("expires", `"silence"`)
		x.await("expires", "error -8489")
		x.eventually("closed endpoints", func() bool { return len(x.endpoints("")) == 0 })
	})
}

func TestAReplyReachesOnlyItsOwnDialog(t *testing.T) {
	onBothTopologies(t, func(x *rig) {
		function := func(w *flow.Workflow, request string) (string, error) {
			dialog := stock(w)
			err := dialog.Send("", request)
			if request != "own" {
				_, _ = dialog.Receive(0) // so it ends without a flush
			}
			switch request {
			case "returns":
				return "", err
			case "restarts":
				return "", w.Restart("own")
			}
			reply, err := dialog.Receive(flow.Forever)
			return string(reply.Body), err
		}
		x.config = warehouseConfig
		x.host(parley.Workflow(function))
		x.start("o", `"returns"`)
		x.await("o", "completed")
		x.start("o", `"restarts"`)
		x.await("o", "waiting: a reply")
		x.host(nil, parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
			_ = m.Conversation().Send(parley.Outgoing{Body: m.Body}) // it may know of the end already
			return nil
		}))
		x.await("o", `completed: "own"`)
		x.dialogsEnd("")
	})
}

func TestAParkedJobKeepsItsDialog(t *testing.T) {
	x := newRig(t)
	withType := func(messageType string) func(*flow.Workflow, string) (string, error) {
		return func(w *flow.Workflow, _ string) (string, error) {
			dialog := stock(w)
			_ = dialog.Send("", "first")
			reply, err := dialog.Request(messageType, "silence", flow.Forever)
			return string(reply.Body), err
		}
	}
	stop := x.hostWithWarehouse(withType("misspelt"))
	x.start("o", `""`)
	x.await("o", `InvalidWorkflow: the send on dialog "stock"`)
	stop()
	x.hostWithWarehouse(withType(""))
	x.retry("o")
	x.await("o", `completed: "first"`)
	x.dialogsEnd("ended")
}

func TestAMisusedDialogParksItsJob(t *testing.T) {
	x := newRig(t)
	x.hostWithWarehouse(func(w *flow.Workflow, _ string) (_ string, err error) {
		switch w.ID() {
		case "mute":
			_, err = stock(w).Receive(flow.Forever)
		case "contract":
			err = w.Dialog("stock", "Warehouse", flow.DialogOptions{}).Send("", nil)
		case "service":
			err = w.Dialog("stock", "Warehous", flow.DialogOptions{}).Send("", nil)
		case "many":
			for err == nil {
				err = stock(w).Send("", "silence")
			}
		}
		return "", err
	})
	for id, want := range map[string]string{"mute": "send first", "contract": `only ["Stock"]`, "service": `"Warehous"`, "many": "more than 200 dialogs"} {
		x.start(id, `""`)
		x.equal(id+" is parked", x.await(id, want).DeadLettered, true)
	}
	x.cancel("many")
	x.dialogsEnd(strings.TrimSpace(strings.Repeat("129 ", journal.MaxOpenDialogs)))
}

func TestARerunCannotContinueADialog(t *testing.T) {
	x := newRig(t)
	x.hostWithWarehouse(func(w *flow.Workflow, _ string) (string, error) {
		done := w.Dialog("done", "Warehouse", flow.DialogOptions{Contract: "Stock"})
		_, _ = done.Request("", "a", flow.Forever)
		done.End()
		reply, err := stock(w).Request("", "b", flow.Forever)
		return string(reply.Body) + awaitSignal(w, "paid"), err
	})
	x.start("o", `""`)
	x.await("o", `waiting: signal "paid"`)
	x.eventually("the first end", func() bool { return x.noted() != "" })
	x.cancel("o")
	x.dialogsEnd("ended 129")
	rerun := func(from string) error {
		_, err := x.client.RerunJob(x.ctx, api.JobRef{Queue: "in", ID: "o"}, api.RerunOptions{From: from})
		return err
	}
	for _, from := range []string{"paid", "stock#2"} {
		x.equal("a rerun from "+from+" names the first send", strings.Contains(fmt.Sprint(rerun(from)), `from "stock#1"`), true)
	}
	x.check(rerun("stock#1"))
	x.signal("o", "paid", `"!"`)
	x.await("o", `completed: "b!"`)
	x.dialogsEnd("ended")
}

func TestAnErrorWithoutAHandlerEndsItsConversation(t *testing.T) {
	x := newRig(t)
	x.config = warehouseConfig
	x.host(parley.Workflow(x.order), parley.ByType{"DEFAULT": x.warehouse()})
	_, err := x.Begin(x.ctx, broker.Dialog{From: "Warehouse", To: "Warehouse", Contract: "Stock", Lifetime: time.Second})
	x.check(err)
	x.start("o", `"lamp"`)
	x.await("o", `waiting: signal "paid"`)
	x.cancel("o")
	x.dialogsEnd("undo")
	info, err := x.Queue(x.ctx, "kids")
	x.check(err)
	x.equal("Errors among the dead letters", info.Counts.DeadLetter, 2)
}

func TestAFullJobQueueTakesReplies(t *testing.T) {
	x := newRig(t)
	x.config = strings.Replace(warehouseConfig, "jobs: {}", "jobs: {}, max_size: 1024, max_message_size: 1024", 1)
	x.host(parley.Workflow(x.order))
	x.start("o", `"`+strings.Repeat("a", 600)+`"`)
	x.await("o", "waiting: a reply")
	_, err := x.Send(x.ctx, "in", broker.Outgoing{Body: make([]byte, 900), Delay: time.Hour})
	x.check(err)
	x.host(nil, x.warehouse())
	x.await("o", `waiting: signal "paid"`)
}

func TestAWorkersDialogNeedsTheServicesQueueInScope(t *testing.T) {
	x := newRig(t)
	x.config = warehouseConfig
	x.host(nil, x.warehouse())
	x.start("o", "1")
	dispatcher := inclient.Of(x.client).WorkflowTasks()
	tasks, _, err := dispatcher.Receive(x.ctx, "in", "", 1, 1, time.Minute)
	x.check(err)
	send := workflow.TaskCall{Kind: "step", Name: abi.DialogPrefix + "1:stock", Data: `{"service": "Warehouse", "contract": "Stock"}`}
	for _, yields := range []bool{false, true} {
		reply := &workflow.TaskReply{Stamp: tasks[0].Stamp, Calls: []workflow.TaskCall{send}, Yield: yields}
		_, err = dispatcher.Reply(x.ctx, "in", tasks[0].LockToken, reply, func(queue string) error { return errors.New("not " + queue) })
		x.equal("the error and the endpoints", []any{err, x.endpoints("")}, "[not kids []]")
	}
}

func TestDroppedRepliesLeaveNoMark(t *testing.T) {
	t.Parallel()
	server := redistest.Borrow(t)
	x := rigOn(t, parley.Options{URL: server.URL()})
	x.config = warehouseConfig
	x.host(parley.Workflow(x.order))
	for _, id := range []string{"a", "b"} {
		x.start(id, `"lamp"`)
		x.await(id, "waiting: a reply")
	}
	x.check(x.SetStatus(x.ctx, "in", broker.QueueOff))
	sides := x.endpoints("kids")
	for _, side := range sides {
		_, err := x.SendOn(x.ctx, side.Handle, broker.Outgoing{})
		x.check(err)
	}
	x.check(x.End(x.ctx, sides[0].Handle, model.Ending{Code: 1, Text: "no"}, time.Minute))
	redis := server.Client(t)
	marks := func() int64 { return redis.HLen(x.ctx, "{default/kids}:txd").Val() }
	x.equal("marks while the replies wait", marks(), 1)
	x.check(x.SetStatus(x.ctx, "in", broker.QueueActive))
	x.eventually("one failed job, and no mark", func() bool { return x.jobs("in", broker.JobFailed) == 1 && marks() == 0 })
}

func TestCallsThatAnOlderHostKeptPrecedeTheEndOfTheirJob(t *testing.T) {
	t.Parallel()
	server := redistest.Borrow(t)
	x, redis := rigOn(t, parley.Options{URL: server.URL()}), server.Client(t)
	x.hostWithWarehouse(func(w *flow.Workflow, _ string) (string, error) {
		dialog := stock(w)
		_, _ = dialog.Request("", "lamp", flow.Forever)
		_, _ = flow.Step(w, "leave a kept call", func(*flow.Context) (any, error) {
			return nil, redis.Do(x.ctx, "ZADD", "{default/in}:early:job:=dialogs", 0, 0).Err()
		})
		dialog.End()
		return "", errors.New("too late for the service")
	})
	x.start("o", `""`)
	x.await("o", "too late")
	x.dialogsEnd("ended")
}
