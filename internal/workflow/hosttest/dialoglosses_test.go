package hosttest

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/sdk/flow"
)

const serviceKeys = "{default/kids}:"

func rigWithRedis(t *testing.T) (*rig, redistest.Client) {
	t.Parallel()
	server := redistest.Borrow(t)
	x := rigOn(t, parley.Options{URL: server.URL()})
	x.config = confirmationConfig
	return x, server.Client(t)
}

// saveService returns what takes the service's queue back to now, as the failover of its Cluster node does.
func (x *rig) saveService(client redistest.Client) (rewind func()) {
	saved := []any{serviceKeys + "*"}
	for _, key := range client.Keys(x.ctx, serviceKeys+"*").Val() {
		saved = append(saved, key, client.Dump(x.ctx, key).Val())
	}
	const restore = `for _, key in ipairs(redis.call('KEYS', ARGV[1])) do redis.call('DEL', key) end
		for i = 2, #ARGV, 2 do redis.call('RESTORE', ARGV[i], 0, ARGV[i + 1]) end return 1`
	return func() { x.check(client.Eval(x.ctx, restore, nil, saved...).Err()) }
}

// sendOnSignals sends the text of each signal, and returns at one without a text.
func sendOnSignals(w *flow.Workflow, _ string) (string, error) {
	dialog := stock(w)
	for line := awaitSignal(w, "line"); line != ""; line = awaitSignal(w, "line") {
		_ = dialog.Send("", line)
	}
	return "confirmed", nil
}

func TestAMessageThatTheServicesQueueLostFailsItsDialog(t *testing.T) {
	t.Parallel()
	const lost = "error 127: queue kids has lost a message of the dialog"
	end := []model.Effect{{Kind: model.EffectEnd}}
	for name, c := range map[string]struct {
		handledBefore, isCommitted bool
		effects                    []model.Effect
		later                      []string
		job, service               string
	}{
		"the last":               {handledBefore: true, job: lost, service: "127"},
		"one before another":     {handledBefore: true, later: []string{"silence"}, job: lost, service: "127"},
		"the first":              {job: "error -8426"},
		"committed":              {handledBefore: true, isCommitted: true, job: "completed", service: "ended"},
		"committed before more":  {handledBefore: true, isCommitted: true, later: []string{"confirm"}, job: "completed", service: "confirm ended"},
		"committed with the END": {handledBefore: true, isCommitted: true, effects: end, job: "completed"},
	} {
		t.Run(name, func(t *testing.T) {
			x, client := rigWithRedis(t)
			x.host(parley.Workflow(sendOnSignals))
			x.start("o", `""`)
			deliver := func() model.Delivery {
				x.signal("o", "line", `"silence"`)
				got, err := x.Receive(x.ctx, "kids", model.ReceiveOptions{Max: 1, Top: 1, Wait: time.Minute})
				x.check(err)
				return got[0]
			}
			if c.handledBefore {
				_, err := x.Settle(x.ctx, "kids", deliver().Token, model.Settlement{})
				x.check(err)
			}
			rewind := x.saveService(client)
			unit := deliver().Unit
			for i := range c.effects {
				c.effects[i].Conversation = unit.Messages[0].Conversation
			}
			effects, err := x.EncodeEffects(x.ctx, "kids", unit, c.effects)
			x.check(err)
			if rewind(); c.isCommitted {
				_, err := x.ApplyReceipt(x.ctx, "kids", &model.DatabaseReceipt{Source: "shop", Number: 1, Group: unit.Group, Deadline: time.Now().Add(time.Hour), Effects: effects})
				x.check(err)
			}
			for _, line := range append(c.later, "") {
				x.signal("o", "line", `"`+line+`"`)
			}
			x.host(nil, x.bookkeeper())
			x.await("o", c.job)
			x.dialogsEnd(c.service)
		})
	}
}

func TestAReceiptIsWorthKeepingForAnyMessageOfAWorkflow(t *testing.T) {
	x := newRig(t)
	x.config = strings.Replace(warehouseConfig, "retention: on", "retention: off", 1)
	x.host(parley.Workflow(x.sendAndEnd))
	x.start("o", `"silence return"`)
	got, err := x.Receive(x.ctx, "kids", model.ReceiveOptions{Max: 1, Top: 1, Wait: time.Minute})
	x.check(err)
	effects, err := x.EncodeEffects(x.ctx, "kids", got[0].Unit, nil)
	x.equal("a commit without effects has one", []any{len(effects) > 0, err}, "[true <nil>]")
}

func TestAParkedMessageThatGoesByItselfFailsItsDialog(t *testing.T) {
	t.Parallel()
	for name, remove := range map[string]func(confirmation, redistest.Client){
		"dead_letter_retention": func(c confirmation, client redistest.Client) {
			c.check(client.HSet(c.ctx, serviceKeys+"meta", "keep", 1).Err()) // no file allows so short a time
			c.deadLetter()
		},
		"deleted by hand": func(c confirmation, client redistest.Client) {
			c.deadLetter()
			c.check(errors.Join(client.XTrimMaxLen(c.ctx, serviceKeys+"d:s:5", 0).Err(), client.Del(c.ctx, serviceKeys+"d:ix").Err()))
			c.purge(serviceDLQ)
			_, err := c.Repair(c.ctx)
			c.check(err)
		},
	} {
		t.Run(name, func(t *testing.T) {
			x, client := rigWithRedis(t)
			x.host(parley.Workflow(reserveAndConfirm))
			remove(x.awaitConfirmation("on_dead_letter: park", "confirm", nil), client)
			x.await("o", "error 127")
			x.host(nil, x.bookkeeper())
			x.dialogsEnd("127")
		})
	}
}

func TestAMessageThatCannotBeDecodedFailsItsDialog(t *testing.T) {
	x, client := rigWithRedis(t)
	x.host(parley.Workflow(reserveAndConfirm))
	x.awaitConfirmation("on_dead_letter: park", "confirm", nil)
	const stream = serviceKeys + "s:5"
	entry := client.XRange(x.ctx, stream, "-", "+").Val()[0]
	for header, body := range entry.Values {
		values := strings.Split(header, "|")
		values[4] = "no time"
		x.check(errors.Join(client.Del(x.ctx, stream).Err(), client.XGroupCreateMkStream(x.ctx, stream, "w", "1-0").Err(),
			client.Do(x.ctx, "XADD", stream, entry.ID, strings.Join(values, "|"), body).Err()))
	}
	x.host(nil, x.bookkeeper())
	x.await("o", "dead-lettered: MalformedEnvelope")
	x.dialogsEnd("127")
}

func TestAFlushWithoutAnAnswerPollsItsService(t *testing.T) {
	x, client := rigWithRedis(t)
	x.host(parley.Workflow(reserveAndConfirm))
	c := x.awaitConfirmation("on_dead_letter: continue", "confirm", nil)
	side := strings.Split(client.HGet(x.ctx, serviceKeys+"cv", c.service).Val(), "|")
	x.check(client.HSet(x.ctx, serviceKeys+"cv", c.service, strings.Join(side[:8], "|")).Err()) // as an older host writes it
	c.settle("kids", model.Settlement{})
	job := x.await("o", awaitsFlush)
	x.check(errors.Join(client.Do(x.ctx, "ZADD", "{default/in}:sch", 1, job.SequenceNumber).Err(), client.HSet(x.ctx, "{default/in}:meta", "nextdue", 1).Err()))
	_, err := x.Maintain(x.ctx)
	x.check(err)
	x.equal("it has ended at that poll", x.await("o", "completed").FinishedAt.Before(job.DueAt), true)
}
