package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// transferRules test handlers' sends that their target rejects, which become transfer dead letters of the sender.
var transferRules = []test{
	{"what a handler sends to a disabled queue is a transfer dead letter of the sender (FW-9)", func(e *env) {
		for _, st := range []broker.QueueStatus{broker.QueueDisabled, broker.QueueSendDisabled} {
			e.status(sinkQueue, st)
			m := message("to " + string(st))
			m.SessionID, m.TTL, m.Properties = "s", time.Minute, map[string]string{"k": "v"}
			refusedSend(e, model.Effect{Kind: model.EffectSendTo, Queue: sinkQueue, Message: m})
		}
		e.equal("why", transfers(e), "[to disabled ForwardDestinationDisabled sink the queue sink is disabled "+
			"to send_disabled ForwardDestinationDisabled sink the queue sink is send_disabled]")
		d := e.dead(transferPath)[0]
		e.equal("what it keeps", []any{string(d.Body), d.SessionID, d.Properties["k"], d.Group, d.Dead.Source}, "[to disabled s v  plain]")
		c := e.queue(plainQueue).Counts
		e.equal("counted", []any{c.TransferDeadLetter, c.DeadLetter, c.Ready, c.Transmission}, "[2 0 0 0]")
		e.equal("the other queue", e.drainAll(sinkQueue), "[]")
		e.audit()
	}},
	{"what a handler sends to a queue that is gone by its commit is a transfer dead letter (FW-9)", func(e *env) {
		e.apply(broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("brief", false)}})
		if err := e.h.Broker.DeleteQueue(e.ctx, "brief"); err != nil {
			e.t.Fatal(err)
		}
		refusedSend(e, sendTo("brief", "m"))
		e.equal("why", transfers(e), "[m ForwardDestinationNotFound brief there is no queue brief]")
		_, err := e.h.Broker.Resubmit(e.ctx, transferPath, 1)
		e.wantErr("resubmit to nobody", err, broker.ErrUnknownEntity)
		e.audit()
	}},
	{"what waits for a queue that is off becomes one when that is disabled, and messages of dialogs go on waiting (FW-9)", func(e *env) {
		e.status(sinkQueue, broker.QueueOff)
		refusedSend(e, sendTo(sinkQueue, "a"))
		refusedSend(e, sendTo(sinkQueue, "b"))
		e.equal("while it is off", []any{transfers(e), e.queue(plainQueue).Counts.Transmission}, "[[] 2]")
		e.status(sinkQueue, broker.QueueDisabled)
		e.transmitAll(plainQueue)
		e.equal("now", messageIDs(e.dead(transferPath)), "[a b]")

		e.status(workQueue, broker.QueueDisabled)
		e.dialog.say(e.dialog.begin(), "m")
		e.keepFor(2 * time.Minute)
		e.equal("of a dialog", []any{e.queue(homeQueue).Counts.Transmission, e.queue(homeQueue).Counts.TransferDeadLetter}, "[1 0]")
		e.status(workQueue, broker.QueueActive)
		e.transmitAll(homeQueue)
		e.equal("received", e.drainAll(workQueue), "[m]")
		e.audit()
	}},
	{"what a handler sends to a full queue is a transfer dead letter, and the rest of its unit commits (FW-9)", func(e *env) {
		e.quota(sinkQueue, 100)
		e.fill(sinkQueue, "old", 99)
		refusedSend(e, sendTo(sinkQueue, "it"))
		refusedSend(e, sendTo(sinkQueue, "i"))
		e.equal("why", transfers(e), "[it ForwardDestinationQuotaExceeded sink the queue sink is full: it has 99 of 100 bytes]")
		e.equal("what fits is there", len(e.drainAll(sinkQueue)), 2)
		e.audit()
	}},
	{"a transfer dead letter is resubmitted to its target, once (FW-9)", func(e *env) {
		e.status(sinkQueue, broker.QueueDisabled)
		refusedSend(e, sendTo(sinkQueue, "a"))
		refusedSend(e, sendTo(sinkQueue, "b"))
		for _, st := range []broker.QueueStatus{broker.QueueDisabled, broker.QueueOff} {
			e.status(sinkQueue, st)
			_, err := e.h.Broker.Resubmit(e.ctx, transferPath, 1)
			e.wantErr("to a queue that is "+string(st), err, broker.ErrQueueDisabled)
		}
		e.equal("nothing moved", messageIDs(e.dead(transferPath)), "[a b]")
		e.status(sinkQueue, broker.QueueActive)
		for _, n := range []int64{2, 1} {
			if _, err := e.h.Broker.Resubmit(e.ctx, transferPath, n); err != nil {
				e.t.Fatal(err)
			}
		}
		_, err := e.h.Broker.Resubmit(e.ctx, transferPath, 1)
		e.wantErr("again", err, broker.ErrResubmitted)
		_, err = e.h.Broker.Resubmit(e.ctx, transferPath, 9)
		e.wantErr("what never was", err, broker.ErrUnknownMessage)
		e.transmitAll(plainQueue)
		e.equal("left", messageIDs(e.dead(transferPath)), "[]")
		e.equal("received", e.drainAll(sinkQueue), "[b a]")
		e.audit()
	}},
	{"a transfer dead letter can be received, purged and not dead-lettered again (DL-1)", func(e *env) {
		e.status(sinkQueue, broker.QueueDisabled)
		for _, id := range []string{"a", "b", "c"} {
			refusedSend(e, sendTo(sinkQueue, id))
		}
		got, err := e.h.Broker.Receive(e.ctx, transferPath, model.ReceiveOptions{Max: 1})
		if err != nil || len(got) != 1 {
			e.t.Fatalf("received %v, %v", got, err)
		}
		_, err = e.h.Broker.Resubmit(e.ctx, transferPath, 1)
		e.status(sinkQueue, broker.QueueActive)
		_, held := e.h.Broker.Resubmit(e.ctx, transferPath, 1)
		e.wantErr("to a disabled queue", err, broker.ErrQueueDisabled)
		e.wantErr("what somebody has", held, broker.ErrGroupLocked)
		e.wantErr("dead-letter", e.h.Broker.DeadLetterMessage(e.ctx, transferPath, 2, "Mine", ""), broker.ErrDeadLetterAgain)
		if _, err := e.h.Broker.Settle(e.ctx, transferPath, got[0].Token, model.Settlement{Unit: got[0].Unit}); err != nil {
			e.t.Fatal(err)
		}
		n, err := e.h.Broker.Purge(e.ctx, transferPath)
		e.equal("purged", []any{n, err, e.queue(plainQueue).Counts.TransferDeadLetter}, "[2 <nil> 0]")
		e.audit()
	}},
}

const transferPath = plainQueue + "/$Transfer/$DeadLetterQueue"

// refusedSend has a handler of plainQueue commit that effect, and waits for the outcome.
func refusedSend(e *env, eff model.Effect) {
	e.t.Helper()
	e.send(plainQueue, "go")
	w := e.open(plainQueue, 1)
	w.commit(w.one("go"), eff)
	w.close()
	e.keep()
}

// transfers is, of each transfer dead letter of plainQueue, its body, reason, target and description.
func transfers(e *env) []string {
	e.t.Helper()
	var all []string
	for _, m := range e.dead(transferPath) {
		all = append(all, string(m.Body), m.Dead.Reason, m.Dead.Target, m.Dead.Description)
	}
	return all
}

// messageIDs returns the id of each message.
func messageIDs(all []broker.Message) []string {
	list := []string{}
	for i := range all {
		list = append(list, all[i].MessageID)
	}
	return list
}
