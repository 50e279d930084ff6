package postgres

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

// commitRetrying is commit for a handler that does nothing for message i but retry it.
func (d *delivery) commitRetrying(i int) *delivery {
	d.Helper()
	effects := []model.Effect{{Kind: model.EffectRetry, Index: i}}
	for k, m := range d.tx.Unit().Messages {
		if k != i {
			must(d.query("INSERT INTO log (body) VALUES ($1)", string(m.Body)))
			effects = append(effects, model.Effect{Kind: model.EffectSendTo, Queue: "out", Message: broker.Outgoing{Body: m.Body}})
		}
	}
	return d.end(model.Settlement{Verdict: model.VerdictCommit, Effects: effects}).wantVerdict(model.VerdictCommit, "")
}

func newBatchRig(t *testing.T) *rig {
	r := newRig(t)
	r.takesBatches = true
	return r
}

func TestARetriedMessageRunsAgainUntilItCommits(t *testing.T) {
	tier.Slow(t)
	r := newBatchRig(t)
	r.send("", "a", "b", "c")
	written := r.redis.Written(t)
	r.receive(10).claim().commitRetrying(1).settle()
	r.receive(10).claim().commitRetrying(0).settle()
	r.receive(10).claim().commit().settle()
	r.want("a c b", "a c b")

	r.loseWrites(written)
	r.receive(10).claim().wantSkipped(model.VerdictCommit).settle()
	r.sweep()
	r.want("a c b", "a c b")
	r.wantBodies("in", "")
}

func TestARetryCountsAlsoIfTheSweepHasAppliedTheReceipt(t *testing.T) {
	tier.Slow(t)
	r := newBatchRig(t)
	r.send("", "a", "b", "c")
	d := r.receive(10).claim().commitRetrying(1)
	if !must(r.b.ApplyReceipt(t.Context(), "in", d.receipt())) {
		t.Fatal("the receipt was not applied")
	}
	d.settle()
	r.wantBodies("in", "b")
	r.receive(10).claim().commit().settle()
	r.want("a c b", "a c b")
}

func TestOnlyNewMessagesRunInTheRepeatOfACommittedBatch(t *testing.T) {
	tier.Slow(t)
	r := newBatchRig(t)
	r.send("", "a", "b", "c")
	r.receive(10).claim().commitRetrying(1).die()
	r.sweep()
	r.send("", "d")
	r.receive(10).claim().commitRetrying(0).settle() // only d is new, and it is the fourth of the unit
	r.want("a c", "a c")
	r.receive(10).claim().commit().settle()
	r.receive(10).claim().commit().settle()
	r.want("a c b d", "a c b d")
}

func TestACommitThatRetriesAMessageIsNotRepeatedAfterALoss(t *testing.T) {
	tier.Slow(t)
	r := newBatchRig(t)
	r.apply("queues: [{name: in, max_delivery_count: 1, retry: {initial: 0s}}]")
	r.send("", "a", "b")
	written := r.redis.Written(t)
	r.receive(10).claim().commit(model.Effect{Kind: model.EffectRetry, Index: 1}).settle()
	r.loseWrites(written)
	r.receive(10).claim().wantSkipped(model.VerdictCommit).settle()
	r.sweep()
	r.want("a b", "a b")
	r.wantBodies(deadLetters, "b")

	must(r.b.Resubmit(t.Context(), deadLetters, r.messages(deadLetters)[0].SequenceNumber))
	r.receive(10).claim().commit().settle()
	r.want("a b b", "a b b")
}

func TestEqualSendsOfSuccessiveRetriesAreSeparateMessages(t *testing.T) {
	tier.Slow(t)
	r := newBatchRig(t)
	r.send("", "a")
	uids := map[string]bool{}
	for range 3 {
		r.receive(1).claim().commit(model.Effect{Kind: model.EffectRetry}).settle()
	}
	for _, m := range r.messages("out") {
		uids[m.UID("out")] = true
	}
	if len(uids) != 3 {
		t.Errorf("the three sends have the uids %v", uids)
	}
}

// A sweep consumes the messages of a receipt that could expire before their redelivery.
func TestASweepLeavesARetriedMessageInItsQueue(t *testing.T) {
	tier.Slow(t)
	r := newBatchRig(t)
	r.apply("queues: [{name: in, default_message_time_to_live: 1h}]")
	r.send("", "a", "b", "c")
	r.receive(10).claim().commitRetrying(1).die()
	r.sweep()
	r.want("a c", "a c")
	r.wantBodies("in", "b")
}
