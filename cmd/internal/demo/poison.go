package demo

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/sbxml"
)

// obsoleteRequest is valid, and the first version of the plugin inventory fails on it every time.
const obsoleteRequest = `{"part":"shaft-2","quantity":1}`

func (d *demo) poison(ctx context.Context) (err error) {
	if _, err = d.request(ctx); err != nil {
		return err
	}
	queue, err := d.awaitQueue(ctx, inventory, "OFF", func(q broker.QueueInfo) bool { return q.Status == broker.QueueOff })
	if err != nil {
		return err
	}
	if d.waiting, err = d.request(ctx); err != nil {
		return err
	}
	sender, err := d.broker.Queue(ctx, workstations)
	if err != nil {
		return err
	}
	left, err := d.broker.Peek(ctx, inventory, 0, 1)
	if err != nil || len(left) == 0 {
		return errors.Join(errors.New("the poison message is gone"), err)
	}
	d.poisoned = left[0]
	d.head("2. In a dialog, a workstation asks the warehouse for an obsolete part: %s", obsoleteRequest)
	d.say("   That is a poison message. After %d rollbacks, queue %s is OFF.", d.poisoned.PoisonCount, inventory)
	d.say("   Nothing is lost: it stays on the queue, and %d later request waits in transmission.", sender.Counts.Transmission)
	d.check("the rollbacks", d.poisoned.PoisonCount, broker.DefaultRollbacks)
	d.check("the messages on the queue", queue.Counts.Total, 1)
	d.check("the requests in transmission", sender.Counts.Transmission, 1)
	return nil
}

// trace prints the span of each attempt at the poison message, without the spans of its parts.
func (d *demo) trace(ctx context.Context) error {
	err := until(ctx, "the last attempt's span", func() (bool, error) {
		err := d.server.Telemetry().Flush(ctx)
		return len(d.spans.inOrder()) == d.poisoned.PoisonCount, err
	})
	if err != nil {
		return err
	}
	d.head("3. OpenTelemetry has traced every attempt. Each retry links to the one before it:")
	spans := d.spans.inOrder()
	for _, s := range spans {
		d.say("   %s  %v  attempt=%s  outcome=%s", s.Name(), s.EndTime().Sub(s.StartTime()).Round(10*time.Microsecond),
			attributeOf(s, "parley.attempt"), attributeOf(s, "parley.outcome"))
	}
	last := spans[len(spans)-1]
	d.say("   error: %s", attributeOf(last, "parley.error"))
	d.check("the last attempt's outcome", attributeOf(last, "parley.outcome"), "queue_turned_off")
	return nil
}

func (d *demo) endWithError(ctx context.Context) error {
	if err := d.broker.End(ctx, d.poisoned.Conversation, model.Ending{Code: 127, Text: "Unable to process message."}, timeout); err != nil {
		return err
	}
	heard, err := d.receive(ctx)
	if err != nil {
		return err
	}
	code, description, err := sbxml.Parse(heard.Body)
	d.head("4. An operator ends that conversation WITH ERROR, which removes the message.")
	d.say("   The workstation receives Error %d: %s", code, description)
	d.check("the Error's code", code, 127)
	return err
}

func (d *demo) deployFix(ctx context.Context) error {
	rollout, err := admin.New(d.client).DeployPlugin(ctx, api.DeployRequest{Plugin: inventory, Module: d.fix, Wait: timeout}, nil)
	if err != nil {
		return err
	}
	if rollout.Incomplete != "" {
		return errors.New(rollout.Incomplete)
	}
	if err := d.broker.SetStatus(ctx, inventory, broker.QueueActive); err != nil {
		return err
	}
	reply, err := d.receive(ctx)
	d.head("5. A fix that declines obsolete parts is deployed as version %s, with no restart.", model.ShortDigest(rollout.Deployed.SHA256))
	d.say("   The queue is enabled, and the waiting request gets its reply: %s", reply.Body)
	d.check("the reply", string(reply.Body), `{"part":"shaft-2","granted":false,"left":0}`)
	return err
}

func (d *demo) cronTimer(ctx context.Context) error {
	const everySecond, firings = "* * * * * *", 2
	if err := d.broker.Timer(ctx, d.waiting.Handle, 0, everySecond, "", timeout); err != nil {
		return err
	}
	d.head("6. The workstation sets the cron timer %q on that conversation.", everySecond)
	for range firings {
		timer, err := d.receive(ctx)
		if err != nil {
			return err
		}
		d.say("   It receives a DialogTimer at %s.", timer.EnqueuedAt.Local().Format(time.TimeOnly))
		d.check("the timer's message", []any{timer.Type, timer.Conversation}, []any{broker.TypeDialogTimer, d.waiting.Handle})
	}
	return d.broker.End(ctx, d.waiting.Handle, model.Ending{}, timeout)
}

// request begins a dialog, and sends obsoleteRequest in a new trace.
func (d *demo) request(ctx context.Context) (own broker.Endpoint, err error) {
	if own, err = d.broker.Begin(ctx, broker.Dialog{From: workstation, To: warehouse}); err != nil {
		return own, err
	}
	_, err = d.server.Client().SendOnDialog(ctx, own.Handle, broker.Outgoing{Body: []byte(obsoleteRequest)})
	return own, err
}

// receive takes and commits the workstation's next message.
func (d *demo) receive(ctx context.Context) (broker.Message, error) {
	got, err := d.broker.Receive(ctx, workstations, model.ReceiveOptions{Max: 1, Top: 1, Wait: timeout})
	if err != nil {
		return broker.Message{}, err
	}
	if len(got) == 0 {
		return broker.Message{}, fmt.Errorf("no message came to %s in %v", workstations, timeout)
	}
	settled, err := d.broker.Settle(ctx, workstations, got[0].Token, model.Settlement{Unit: got[0].Unit, Verdict: model.VerdictCommit})
	if err == nil {
		err = settled.Err
	}
	return got[0].Unit.Messages[0], err
}
