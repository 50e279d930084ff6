package postgres

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// newFencedRig is newJobRig with the database registered, as a running host does.
func newFencedRig(t *testing.T, moreQueues string) *rig {
	r := newJobRig(t, "", withOutbox)
	r.apply("queues: [" + moreQueues + "]")
	r.register()
	return r
}

func (r *rig) register() {
	r.Helper()
	if must(r.db.owedRecovery(r.Context())) != nil {
		r.Fatal("a database that is new owes a recovery")
	}
}

// recover sweeps until the fence has lifted.
func (r *rig) recover() {
	r.Helper()
	s := newSweeper(r.db)
	redistest.Eventually(r, "the fence to lift", func() bool {
		_, _ = r.b.Maintain(r.Context())
		_ = s.sweepIfDue(r.Context(), true)
		recovery, err := r.db.owedRecovery(r.Context())
		return recovery == nil && err == nil
	})
	r.sweep()
}

// wantFenced checks that each call waits, and then gets the error that clients retry.
func (r *rig) wantFenced(calls map[string]func() error) {
	var waiting sync.WaitGroup
	for what, call := range calls {
		waiting.Go(func() {
			if err := call(); !errors.Is(err, broker.ErrUnreachable) || !strings.Contains(err.Error(), "lift-fence db") {
				r.Errorf("%s behind the fence: %v", what, err)
			}
		})
	}
	waiting.Wait()
}

func (r *rig) wantNoJobShown() {
	r.wantFenced(map[string]func() error{"show": func() error { return second(r.b.Job(r.Context(), "work", "a", "")) }})
}

// wantNoDelivery asks as a lock-token receiver and as a reader.
func (r *rig) wantNoDelivery(queue string) {
	r.Helper()
	r.messages(queue)
	if got := must(r.b.Receive(r.Context(), queue, model.ReceiveOptions{Max: 1})); len(got) > 0 {
		r.Errorf("a lock token got a message of %s", queue)
	}
	reader := must(r.b.OpenReader(r.Context(), queue, model.ReaderOptions{Slots: 1, Limit: 100, Lease: time.Minute}))
	for range 2 { // only one of the calls takes the fast path
		if units := must(reader.Turn(r.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})).Units; len(units) > 0 {
			r.Errorf("a reader got %s of %s", units[0].Messages[0].MessageID, queue)
		}
	}
	r.check(reader.Close(r.Context()))
}

func (r *rig) startAndSignal(id string) error {
	options := broker.SendOptions{Signal: &broker.JobSignal{Name: "add", Body: []byte("1")}}
	_, err := r.b.SendWith(r.Context(), "work", options, broker.Outgoing{MessageID: id})
	return err
}

// wantNewCart checks that the cart is queued again, with the signal add.
func (r *rig) wantNewCart() {
	r.Helper()
	uid := r.wantJob("cart", "", "queued").UID
	r.step("wait again", "").settle()
	if mail := must(r.b.ReadJournal(r.Context(), "work", uid, 0, true)).Mail; len(mail) != 1 || mail[0].Name != "add" {
		r.Errorf("the new cart has the signals %+v", mail)
	}
}

// completeCartAndGoBack leaves Redis with a waiting cart that has completed in the database.
func (r *rig) completeCartAndGoBack() {
	r.start("cart", "")
	r.step("wait", "").settle()
	written := r.redis.Written(r)
	r.signal("cart")
	r.step("checkout", broker.JobCompleted).settle()
	r.loseWrites(written)
}

func TestASignalAfterTheLossGoesToANewJobIfTheOldOneHadEnded(t *testing.T) {
	tier.Slow(t)
	t.Run("from a client", func(t *testing.T) {
		r := newFencedRig(t, "")
		r.completeCartAndGoBack()
		if err := r.startAndSignal("cart"); !errors.Is(err, broker.ErrUnreachable) {
			t.Fatalf("before the sweep: %v", err)
		}
		r.run()
		redistest.Eventually(t, "the signal", func() bool { return r.startAndSignal("cart") == nil })
		r.wantNewCart()
	})
	effects := []model.Effect{
		{Kind: model.EffectSendTo, Queue: "work", Message: broker.Outgoing{MessageID: "cart"}},
		{Kind: model.EffectSignal, Queue: "work", Text: "add", Message: broker.Outgoing{MessageID: "cart"}},
	}
	t.Run("from a handler without a database", func(t *testing.T) {
		r := newFencedRig(t, "")
		r.send("", "add")
		r.completeCartAndGoBack()
		r.commitWithoutDatabase(effects...)
		r.messages("work")
		r.recover()
		redistest.Eventually(t, "the transmission", func() bool {
			return len(r.messages("work")) > 0 && must(r.b.Queue(t.Context(), "in")).Counts == broker.Counts{}
		})
		r.wantNewCart()
	})
	t.Run("from a transaction that was open", func(t *testing.T) {
		r := newFencedRig(t, "")
		r.send("", "add")
		r.queue = "in"
		d := r.receive(1).claim()
		r.queue = "work"
		r.completeCartAndGoBack()
		d.commit(effects...).settle()
		r.recover()
		r.wantNewCart()
		r.want("wait checkout add wait again", "add")
	})
}

func TestALostCancelEndsItsJobBeforeThatComesDue(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "{name: ship, jobs: {}}")
	r.start("refund", "refund")
	d := r.receive(1).claim()
	must(r.b.Send(t.Context(), "ship", broker.Outgoing{MessageID: "order", Delay: time.Millisecond}))
	written := r.redis.Written(t)
	d.commit(model.Effect{Kind: model.EffectCancelJob, Queue: "ship", Message: broker.Outgoing{MessageID: "order"}}).settle()
	r.loseWrites(written)
	r.wantNoDelivery("ship")
	if scheduled := must(r.b.Queue(t.Context(), "ship")).Counts.Scheduled; scheduled != 1 {
		t.Errorf("%d jobs are scheduled behind the fence, want 1", scheduled)
	}
	r.expireLeases("work")
	r.recover()
	r.wantNoDelivery("ship")
	if job := must(r.b.Job(t.Context(), "ship", "order", "")); job.Status != broker.JobCancelled {
		t.Errorf("the shipment is %s", job.Status)
	}
	r.wantLogged("refund")
}

// expireLeases stands for the time that passes until the readers of a snapshot count as dead.
func (r *rig) expireLeases(queue string) {
	const expire = "for _, name in ipairs(redis.call('ZRANGE', KEYS[1], 0, -1)) do redis.call('ZADD', KEYS[1], 1, name) end return 0"
	r.check(r.redis.Client(r).Eval(r.Context(), expire, []string{"{shop/" + queue + "}:rd"}).Err())
}

func TestAChildThatWasCancelledBeforeTheLossNeverRuns(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "{name: kids, jobs: {}}")
	r.start("a", "")
	r.requestChild(model.ChildStart, 1)
	written := r.redis.Written(t)
	r.signal("a")
	r.requestChild(model.ChildCancel, 2)
	r.loseWrites(written)
	r.wantNoDelivery("kids")
	r.recover()
	r.wantNoDelivery("kids")
	if kid := must(r.b.Job(t.Context(), "kids", "kid", "")); kid.Status != broker.JobCancelled {
		t.Errorf("the child is %s", kid.Status)
	}
}

func TestCallsThatDependOnAJobWaitForTheSweep(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "{name: kids, jobs: {}}")
	started := r.start("a", "one")
	written := r.redis.Written(t)
	r.runJob().settle()
	r.loseWrites(written)
	ctx := t.Context()
	r.wantFenced(map[string]func() error{
		"start":  func() error { return second(r.b.Send(ctx, "work", broker.Outgoing{MessageID: "a"})) },
		"show":   func() error { return second(r.b.Job(ctx, "work", "a", "")) },
		"cancel": func() error { return second(r.b.CancelJob(ctx, "work", "a", "")) },
		"retry":  func() error { return second(r.b.RetryJob(ctx, "work", "a", "")) },
		"signal": func() error {
			return second(r.b.SignalJob(ctx, "work", "a", "", broker.JobSignal{Name: "go"}))
		},
		"purge":    func() error { return second(r.b.Purge(ctx, "work")) },
		"delete":   func() error { return r.b.DeleteQueue(ctx, "work") }, // the sweep would pass over its receipts
		"resubmit": func() error { return second(r.b.Resubmit(ctx, "work", 1)) },
	})
	r.send("", "a plain send goes on")
	if blocked := must(r.b.Queue(t.Context(), "work")).Blocked; len(blocked) != 1 || !strings.Contains(blocked[0].Reason, "lift-fence db") {
		t.Errorf("operators see %+v", blocked)
	}
	r.recover()
	if _, err := r.b.CancelJob(t.Context(), "work", "a", ""); !errors.Is(err, broker.ErrJobStatus) {
		t.Errorf("the cancel of a job that had committed: %v", err)
	}
	if blocked := must(r.b.Queue(t.Context(), "work")).Blocked; len(blocked) > 0 {
		t.Errorf("after the sweep, operators see %+v", blocked)
	}
	r.wantJob("a", started.UID, "completed one")
	r.wantOneRecord()
	r.wantLogged("one")
}

func TestAQueueThatWasLostWholeComesBackFenced(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.register()
	written := r.redis.Written(t)
	r.apply("queues: [{name: work, jobs: {}}]")
	r.register()
	r.queue = "work"
	started := r.start("a", "one")
	r.runJob().settle()
	r.loseWrites(written)
	must(r.db.owedRecovery(t.Context())) // the host notices the change while the queue is missing
	r.check(r.b.Restore(t.Context()))
	r.wantNoJobShown()
	r.recover()
	r.wantJob("a", started.UID, "completed one")
}

// No sweep lifts the fence of a queue that is no longer defined.
func TestTheFenceSparesWhatAnInterruptedDeletionHasLeft(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "{name: kids, jobs: {}}")
	const meta = "{shop/kids}:meta"
	left := must(r.redis.Client(t).HGetAll(t.Context(), meta).Result())
	r.check(r.b.DeleteQueue(t.Context(), "kids"))
	r.check(r.redis.Client(t).HSet(t.Context(), meta, left).Err())
	r.loseWrites(r.redis.Written(t))
	r.recover()
	r.apply("queues: [{name: kids, jobs: {}}]")
	must(r.b.Send(t.Context(), "kids", broker.Outgoing{MessageID: "a"}))
}

func second[T any](_ T, err error) error { return err }

func TestARepairBehindTheFenceUndoesNoChild(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "{name: kids, jobs: {}}")
	r.start("a", "")
	r.requestChild(model.ChildStart, 1)
	written := r.redis.Written(t)
	r.loseWrites(written)
	// As if only the parent's node had changed, and had lost the parent.
	r.check(r.redis.Client(t).HDel(t.Context(), "{shop/work}:jobs:ids", "a").Err())
	r.check(r.redis.Client(t).HDel(t.Context(), "{shop/kids}:meta", "swept").Err())
	r.wantFenced(map[string]func() error{"repair": func() error { return second(r.b.Repair(t.Context())) }})
	must(r.b.Audit(t.Context())) // one that only reads passes over the children
	r.recover()
	if kid := must(r.b.Job(t.Context(), "kids", "kid", "")); kid.Cancelling || kid.Status != broker.JobQueued {
		t.Errorf("the child is %+v", kid)
	}
}

func TestTheFenceWaitsForALockedJobBeforeTheNextRunOfItsID(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.start("a", "one")
	d := r.receive(1)
	written := r.redis.Written(t) // with the job locked
	d.claim().commit().settle()
	stop := r.run()
	r.sql("INSERT INTO parley.outbox (queue, message_id, body) VALUES ('work', 'a', 'two')")
	r.wantBodies("work", "two")
	stop()
	r.loseWrites(written)
	r.check(newSweeper(r.db).sweepIfDue(t.Context(), true))
	r.wantNoJobShown()
	r.expireLeases("work")
	r.recover()
	r.runJob().settle()
	r.wantLogged("one two")
}

func TestOnlyQueuesWithJobsOrADatabaseAreFenced(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.send("", "one", "two")
	r.queue = "in"
	r.receive(1).claim().commit().settle()
	r.loseWrites(r.redis.Written(t))
	r.wantNoDelivery("in")
	if got := must(r.b.Receive(t.Context(), "out", model.ReceiveOptions{Max: 1})); len(got) != 1 {
		t.Errorf("a queue without a database delivered %d messages, want 1", len(got))
	}
	r.recover()
	r.receive(1).claim().commit().settle()
	r.wantLogged("one two")
}

func TestTheFenceWaitsForEachDatabaseUntilAnOperatorLiftsIt(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	must(r.b.Recovery(t.Context(), "removed"))
	r.start("a", "one")
	r.loseWrites(r.redis.Written(t))
	r.recover()
	r.wantNoDelivery("work")
	if queues := must(r.b.LiftFence(t.Context(), "removed")); queues == 0 || !r.hasEvent("fence_lifted") {
		t.Errorf("%d queues were freed, or there is no event", queues)
	}
	r.runJob().settle()
	r.loseWrites(r.redis.Written(t))
	r.recover()
	r.wantJob("a", "", "completed one")
}

func TestASecondFailoverDuringTheSweepKeepsTheFence(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	written := r.redis.Written(t)
	r.start("a", "one")
	d := r.runJob()
	d.settle()
	r.loseWrites(written)
	recovery := must(r.db.owedRecovery(t.Context()))
	r.loseWrites(written)
	if _, _, err := recovery.ApplyReceipts(t.Context(), []model.QueueReceipt{{Queue: "work", DatabaseReceipt: *d.receipt()}}); !errors.Is(err, broker.ErrUnreachable) {
		t.Errorf("a receipt of the first sweep: %v", err)
	}
	if err := recovery.End(t.Context()); !errors.Is(err, broker.ErrUnreachable) {
		t.Errorf("the end of the first sweep: %v", err)
	}
	r.wantNoJobShown()
	r.recover()
	r.wantJob("a", "", "completed one")
}

func TestACancelAfterTheFenceHidesNoCommitOfAnOpenTransaction(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.check(must(r.b.OpenReader(t.Context(), "work", model.ReaderOptions{Slots: 1, Limit: 1, Lease: time.Minute, Inbox: true})).Close(t.Context()))
	r.start("a", "one")
	written := r.redis.Written(t)
	d := r.receive(1).claim()
	r.loseWrites(written)
	r.recover()
	if job := must(r.b.CancelJob(t.Context(), "work", "a", "")); job.Status == broker.JobCancelled {
		t.Error("the cancel did not wait for the database")
	}
	d.commit()
	r.sweep()
	r.wantJob("a", "", "completed")
	r.wantLogged("one")
}

func TestTheFenceCallsForAHost(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.apply("event_notifications: [{queue: work, event: queue_activation, to: //t/Home}]")
	r.register()
	r.loseWrites(r.redis.Written(t))
	redistest.Eventually(t, "an activation of the empty queue", func() bool { return strings.Contains(r.bodies("home"), "queue_activation") })
}

func TestAFullRedisLiftsTheFence(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.start("a", "one")
	r.start("b", "two")
	written := r.redis.Written(t)
	r.runJob().settle()
	r.loseWrites(written)
	r.check(r.redis.Client(t).ConfigSet(t.Context(), "maxmemory", "1").Err())
	r.recover()
	r.runJob().settle()
	r.wantJob("a", "", "completed one")
	r.wantJob("b", "", "completed two")
}

func TestARepeatedSignalOrCancelSparesTheNextJobWithItsID(t *testing.T) {
	tier.Slow(t)
	signal := model.Effect{Kind: model.EffectSignal, Queue: "work", Text: "end", Message: broker.Outgoing{MessageID: "a"}}
	cancel := model.Effect{Kind: model.EffectCancelJob, Queue: "work", Message: broker.Outgoing{MessageID: "a"}}
	for name, c := range map[string]struct {
		effect model.Effect
		end    broker.JobStatus // "": the first job never runs
	}{"signal": {signal, broker.JobCompleted}, "cancel": {cancel, broker.JobCancelled}, "cancel before any commit": {cancel, ""}} {
		t.Run(name, func(t *testing.T) {
			r := newFencedRig(t, "")
			if r.start("a", ""); c.end != "" {
				r.step("charge", "").settle()
			}
			r.send("", "upstream")
			written := r.redis.Written(t)
			r.commitWithoutDatabase(c.effect)
			if r.messages("work"); c.end != "" {
				r.step("end", c.end).settle()
			}
			next := r.start("a", "")
			r.step("charge again...", "").settle()
			r.loseWrites(written)
			r.recover()
			r.commitWithoutDatabase(c.effect)
			job := r.wantJob("a", next.UID, "queued")
			if mail := must(r.b.ReadJournal(t.Context(), "work", job.UID, 0, true)).Mail; job.Cancelling || len(mail) > 0 {
				t.Errorf("the next job is %+v, with the mail %+v", job, mail)
			}
			r.wantBodies(broker.FormatTransferDeadLetterPath("work"), "")
		})
	}
}

func TestAnIDAloneMarksARepeatWhereDuplicatesAreDetected(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "{name: ledger, requires_duplicate_detection: on}")
	r.send("", "upstream")
	written := r.redis.Written(t)
	entry := func(at string) model.Effect {
		return model.Effect{Kind: model.EffectSendTo, Queue: "ledger", Message: broker.Outgoing{MessageID: "y", Body: []byte(at)}}
	}
	r.queue = "ledger"
	r.commitWithoutDatabase(entry("12:00"))
	r.receive(1).claim().commit().settle()
	r.loseWrites(written)
	r.recover()
	r.commitWithoutDatabase(entry("12:01"))
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	r.wantLogged("12:00")
}

// commitWithoutDatabase handles the next message of the queue in.
func (r *rig) commitWithoutDatabase(effects ...model.Effect) { r.commitOn("in", effects...) }

func (r *rig) commitOn(queue string, effects ...model.Effect) {
	reader := must(r.b.OpenReader(r.Context(), queue, model.ReaderOptions{Slots: 1, Limit: 10, Lease: time.Minute}))
	unit := must(reader.Turn(r.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})).Units[0]
	d := delivery{rig: r, reader: reader}
	d.result.Settlement = model.Settlement{Unit: unit, Verdict: model.VerdictCommit, Effects: effects}
	d.settle()
}

func TestARepairUndoesNoChildWhoseParentHadHeardOfItsCompletion(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "{name: kids, jobs: {}}")
	r.start("a", "")
	r.requestChild(model.ChildStart, 1)
	written := r.redis.Written(t)
	kid := must(r.b.Receive(t.Context(), "kids", model.ReceiveOptions{Max: 1}))[0]
	must(r.b.Settle(t.Context(), "kids", kid.Token, model.Settlement{Verdict: model.VerdictCommit}))
	r.step("book", broker.JobCompleted).settle()
	r.loseWrites(written)
	r.recover()
	r.wantLogged("book")
	must(r.b.Repair(t.Context()))
	if job := must(r.b.Job(t.Context(), "kids", "kid", "")); job.Status != broker.JobQueued || job.Cancelling {
		t.Errorf("the child is %+v", job)
	}
}

func TestADebounceThatComesAgainRunsNoSecondJob(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "")
	r.startWith(broker.Outgoing{MessageID: "a", Body: []byte("stale"), Debounce: time.Hour})
	r.send("", "upstream")
	written := r.redis.Written(t)
	debounce := model.Effect{Kind: model.EffectSendTo, Queue: "work", Message: broker.Outgoing{MessageID: "a", Body: []byte("one"), Debounce: time.Millisecond}}
	r.commitWithoutDatabase(debounce)
	r.runJob().settle()
	r.loseWrites(written)
	r.recover()
	r.commitWithoutDatabase(debounce)
	r.wantJob("a", "", "completed one")
	r.wantNoMessage()
}
