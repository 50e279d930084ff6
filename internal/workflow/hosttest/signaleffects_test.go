package hosttest

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/sdk/flow"
)

// collector returns the values of the signals named add, up to the value "end".
func collector() parley.Handler {
	return parley.Workflow(func(w *flow.Workflow, _ any) (all string, _ error) {
		for {
			value := awaitSignal(w, "add")
			if value == "end" {
				return all, nil
			}
			all += value
		}
	})
}

// commitEffects consumes a message of the queue out with those effects.
func (x *rig) commitEffects(effects ...model.Effect) {
	x.Helper()
	_, err := x.Send(x.ctx, "out", broker.Outgoing{})
	x.check(err)
	got, err := x.Receive(x.ctx, "out", model.ReceiveOptions{Max: 1})
	x.check(err)
	result, err := x.Settle(x.ctx, "out", got[0].Token, model.Settlement{Unit: got[0].Unit, Effects: effects})
	x.check(errors.Join(err, result.Err))
}

func addEffect(id, value string, wait time.Duration) model.Effect {
	m := broker.Outgoing{MessageID: id, Body: []byte(strconv.Quote(value)), TTL: wait}
	return model.Effect{Kind: model.EffectSignal, Queue: "in", Text: "add", Message: m}
}

func cancelEffect(id string) model.Effect {
	return model.Effect{Kind: model.EffectCancelJob, Queue: "in", Message: broker.Outgoing{MessageID: id}}
}

func (x *rig) awaitEarlySignals(want int64) {
	x.Helper()
	x.eventually(fmt.Sprint(want, " early signals"), func() bool {
		info, err := x.Queue(x.ctx, "in")
		return err == nil && info.Counts.EarlySignals == want
	})
}

func (x *rig) awaitDeadSignals(queue string, want int) (letters []broker.Message) {
	x.Helper()
	x.eventually(fmt.Sprint(want, " dead signals"), func() bool {
		letters, _ = x.Peek(x.ctx, broker.FormatTransferDeadLetterPath(queue), 0, 100)
		return len(letters) == want
	})
	return letters
}

func TestSignalsAndCancelsAsEffects(t *testing.T) {
	onBothTopologies(t, func(x *rig) {
		x.config = strings.Replace(queues, "max_delivery_count: 1", "retry: {initial: 1ms}", 1)
		x.host(collector(), parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
			err := errors.Join(m.Signal("in", "running", "add", []byte(`"a"`)), m.Cancel("in", "doomed"))
			if m.Attempt == 1 {
				return errors.New("rolled back")
			}
			return errors.Join(err, m.Signal("in", "running", "add", []byte(`"end"`)))
		}))
		for _, id := range []string{"running", "doomed"} {
			x.start(id, "")
			x.await(id, "waiting")
		}
		_, err := x.Send(x.ctx, "kids", broker.Outgoing{})
		x.check(err)
		x.await("running", `completed: "a"`)
		x.await("doomed", "cancelled")

		x.commitEffects(addEffect("late", "1", 0), addEffect("late", "2", 0), addEffect("never", "end", 0), cancelEffect("never"))
		x.awaitEarlySignals(4)
		x.start("late", "")
		x.signal("late", "add", `"end"`)
		x.await("late", `completed: "12"`)
		x.start("never", "")
		x.equal("the version of a job that never began", x.await("never", "cancelled").Version, "")
		unread := x.awaitDeadSignals("in", 1)[0]
		x.equal("its signal", unread.MessageID+" "+unread.Dead.Reason, "never JobEnded")

		x.commitEffects(cancelEffect("doomed"), cancelEffect("running"), addEffect("running", "b", 0))
		for _, letter := range x.awaitDeadSignals("in", 3)[1:] {
			x.equal("dead letter", letter.MessageID+" "+letter.Dead.Reason, "running JobEnded")
			_, err := x.Resubmit(x.ctx, broker.FormatTransferDeadLetterPath("in"), letter.SequenceNumber)
			x.equal(fmt.Sprint("resubmit: ", err), errors.Is(err, broker.ErrJobStatus), true)
		}
	})
}

func TestAJobThatWasCancelledBeforeItsStartSaysByWhom(t *testing.T) {
	onBothTopologies(t, func(x *rig) {
		x.host(collector(), parley.HandlerFunc(func(_ context.Context, m *parley.Message) error {
			return errors.Join(m.Cancel("in", "running"), m.Cancel("in", "later"))
		}))
		waiting(x, "running", "")
		_, err := x.Send(x.ctx, "kids", broker.Outgoing{MessageID: "refund,1&b=|"})
		x.check(err)
		x.awaitEarlySignals(1)
		warnings := func(id, status string) string {
			return fmt.Sprint(convert.Job("in", new(x.await(id, status))).Warnings)
		}
		x.equal("a job that was running", warnings("running", "cancelled"), "[]")
		x.start("later", "")
		x.mentions(warnings("later", "cancelled"), `the handler of message "refund,1&b=|" on queue "kids"`, "before the job was started")
		x.start("later", "")
		x.equal("the next job with that id", warnings("later", "waiting"), "[]")
	})
}

func TestExpiredSignalsCanBeResubmitted(t *testing.T) {
	onBothTopologies(t, func(x *rig) {
		x.host(collector())
		var effects []model.Effect
		for _, value := range strings.Fields("a b c d e f g h i j k end") {
			effects = append(effects, addEffect("o", value, time.Millisecond))
		}
		x.commitEffects(effects...)
		letters := x.awaitDeadSignals("in", len(effects))
		x.start("o", "")
		for _, letter := range letters {
			x.equal("dead letter", letter.Dead.Reason+" "+letter.Properties["parley.signal"], "JobNotFound add")
			_, err := x.Resubmit(x.ctx, broker.FormatTransferDeadLetterPath("in"), letter.SequenceNumber)
			x.check(err)
		}
		x.await("o", `completed: "abcdefghijk"`)
	})
}

func TestMoreEarlySignalsThanOneScriptTakesKeepTheirOrder(t *testing.T) {
	x := newRig(t)
	x.host(collector())
	var effects []model.Effect
	var want strings.Builder
	for i := range 500 {
		effects = append(effects, addEffect("o", strconv.Itoa(i), 0))
		want.WriteString(strconv.Itoa(i))
	}
	x.commitEffects(effects...)
	_, err := x.client.StartAndSignalJob(x.ctx, "in", broker.Outgoing{MessageID: "o"}, broker.JobSignal{Name: "add", Body: []byte(`"end"`)})
	x.check(err)
	x.await("o", "completed: "+strconv.Quote(want.String()))
}

func TestEarlySignalsAreLimitedAuditedPurgedAndDeleted(t *testing.T) {
	x, do := damageable(t, false)
	x.config = strings.Replace(queues, "max_delivery_count: 3", "max_size: 4KiB, max_message_size: 2KiB", 1)
	x.host(collector())()
	large := addEffect("o", strings.Repeat("x", 1500), 0)
	x.commitEffects(large, large, large)
	x.equal("reason", x.awaitDeadSignals("out", 1)[0].Dead.Reason, model.ReasonForwardQuota)
	signal := broker.JobSignal{Name: "add", Body: large.Message.Body}
	_, err := x.client.StartAndSignalJob(x.ctx, "in", broker.Outgoing{MessageID: "p"}, signal)
	x.equal("a start whose signal does not fit", fmt.Sprint(errors.Is(err, broker.ErrQuota), x.jobs("in", broker.JobQueued)), "true 0")

	prefix := "{" + x.client.Namespace() + "/in}:"
	do("DEL", prefix+"early:due")
	do("HSET", prefix+"meta", "earlybytes", "1")
	report, err := x.Audit(x.ctx)
	x.check(err)
	x.equal("differences", len(report.Differences), 3)
	_, err = x.Repair(x.ctx)
	x.check(err)
	info, err := x.Queue(x.ctx, "in")
	x.check(err)
	x.equal("bytes", info.QuotaBytes, 2*1505)

	purged, err := x.Purge(x.ctx, "in")
	x.check(err)
	x.equal("purged", purged, 2)
	x.commitEffects(large, large)
	x.awaitEarlySignals(2)
	x.check(x.DeleteQueue(x.ctx, "in"))
	x.host(collector())
	x.start("o", "")
	x.signal("o", "add", `"end"`)
	x.await("o", `completed: ""`)
}

func TestConcurrentStartsWithSignalsMakeOneJob(t *testing.T) {
	x := newRig(t)
	x.host(collector())
	call := func(value, key string) {
		signal := broker.JobSignal{Name: "add", Body: []byte(value), Key: key}
		if _, err := x.client.StartAndSignalJob(x.ctx, "in", broker.Outgoing{MessageID: "o"}, signal); err != nil {
			t.Error(err)
		}
	}
	var calls sync.WaitGroup
	for i := range 10 {
		calls.Go(func() { call(`"x"`, strconv.Itoa(i/2)) })
	}
	calls.Wait()
	for range 2 { // the repeat starts no second job
		call(`"end"`, "last")
		x.await("o", `completed: "xxxxx"`)
	}
}
