package postgres

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func newJobRig(t *testing.T, settings string, adjust ...func(*Options, pgtest.Database)) *rig {
	r := newRig(t, adjust...)
	r.apply("queues: [{name: work, jobs: {}, retry: {initial: 0s}" + settings + "}]")
	r.queue = "work"
	return r
}

func (r *rig) start(id, body string) broker.Job {
	return r.startWith(broker.Outgoing{MessageID: id, Body: []byte(body)})
}

func (r *rig) startWith(m broker.Outgoing) broker.Job {
	return must(r.b.StartedJob(r.Context(), "work", must(r.b.Send(r.Context(), "work", m))[0]))
}

// runJob commits the next job with its body as the result.
func (r *rig) runJob() *delivery {
	d := r.receive(1).claim()
	return d.commit(model.Effect{Kind: model.EffectJobResult, Queue: "work", Value: d.unit.Messages[0].Body})
}

// step commits the next page of the next workflow, and logs name. Then the workflow waits, or ends with the outcome.
func (r *rig) step(name string, outcome broker.JobStatus) *delivery {
	r.Helper()
	d := r.receive(1).claim()
	must(d.query("INSERT INTO log (body) VALUES ($1)", name))
	m := &d.unit.Messages[0]
	c := &model.JournalCommit{Page: []byte(name), Pages: 1, Digest: "v1", Outcome: outcome, Result: []byte(name), WaitsFor: name}
	if m.Journal != nil {
		c.Pages, c.Heeded = m.Journal.Pages+1, m.Journal.Cancel
		c.Read = must(r.b.ReadJournal(r.Context(), r.queue, m.JobUID, 0, true)).Mail
	}
	if strings.HasSuffix(name, "...") {
		c.Wake = time.UnixMilli(1)
	}
	return d.end(model.Settlement{Verdict: model.VerdictCommit, Effects: []model.Effect{{Kind: model.EffectJournal, Journal: c}}})
}

func (r *rig) signal(id string) {
	must(r.b.SignalJob(r.Context(), "work", id, "", broker.JobSignal{Name: "go", Body: []byte("{}")}))
}

func (r *rig) wantJob(id, uid, want string) broker.Job {
	r.Helper()
	job, err := r.b.Job(r.Context(), "work", id, uid)
	if got := strings.TrimSpace(fmt.Sprintf("%s %s", job.Status, job.Result)); err != nil || got != want {
		r.Fatalf("job %s is %q (%v), want %q", id, got, err, want)
	}
	return job
}

// recoverFrom sets Redis back, lets between act before any host does, and sweeps. No fence stops between, as after lift-fence.
func (r *rig) recoverFrom(written int64, between func()) {
	r.Helper()
	r.loseWrites(written)
	if between != nil {
		between()
	}
	if waiting := r.sweep(); waiting != 0 {
		r.Fatalf("%d receipts wait", waiting)
	}
}

func (r *rig) wantLogged(want string) {
	r.Helper()
	if got := r.sql("SELECT body FROM log ORDER BY n"); got != want {
		r.Errorf("the table has %q, want %q", got, want)
	}
	if report := must(r.b.Audit(r.Context())); len(report.Differences) > 0 {
		r.Errorf("audit: %+v", report.Differences)
	}
}

func (r *rig) wantNoMessage() {
	r.Helper()
	if counts := must(r.b.Queue(r.Context(), "work")).Counts; counts != (broker.Counts{}) {
		r.Errorf("the queue has %+v", counts)
	}
}

func (r *rig) wantOneRecord() {
	r.Helper()
	if jobs := must(r.b.ListJobs(r.Context(), "work", "", "", 10)).Jobs; len(jobs) != 1 {
		r.Errorf("the queue lists %+v", jobs)
	}
	finished := r.redis.Client(r).LRange(r.Context(), "{shop/work}:jobs:finished", 0, -1).Val()
	isPlaceholder := func(entry string) bool { return strings.HasSuffix(entry, " gone 0 ") } // it names no record
	if finished = slices.DeleteFunc(finished, isPlaceholder); len(finished) != 1 {
		r.Errorf("eviction knows of %q", finished)
	}
}

func TestALostJobGetsItsResultBackUnderItsOldUID(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	written := r.redis.Written(t)
	started := r.start("a", "one")
	r.runJob().settle()
	r.start("quiet", "")
	r.receive(1).claim().end(model.Settlement{Verdict: model.VerdictCommit, Ran: &model.Ran{Digest: strings.Repeat("ab", 32)}}).settle()
	r.recoverFrom(written, func() { r.start("takes the number", "two") })
	r.wantJob("a", started.UID, "completed one")
	if version := r.wantJob("quiet", "", "completed").EndedBy; version != "abababababab" {
		t.Errorf("the restored job was ended by version %q", version)
	}
	r.runJob().settle()
	r.wantJob("takes the number", "", "completed two")
	r.wantNoMessage()
	r.wantLogged("one two")
}

func TestAReceiptEndsItsJobWhereverItWaits(t *testing.T) {
	tier.Slow(t)
	for name, reach := range map[string]func(*rig) (goOn func()){
		"queued": func(r *rig) func() {
			r.start("a", "one")
			return func() {}
		},
		"in backoff": func(r *rig) func() {
			r.start("a", "one")
			r.receive(1).claim().end(model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, Pause: time.Millisecond}).settle()
			return func() {}
		},
		"dead-lettered": func(r *rig) func() {
			r.start("a", "one")
			r.receive(1).claim().end(model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad"}).settle()
			return func() { must(r.b.RetryJob(r.Context(), "work", "a", "")) }
		},
		"before a debounce": func(r *rig) func() {
			r.startWith(broker.Outgoing{MessageID: "a", Body: []byte("stale"), Debounce: time.Hour})
			return func() {
				r.startWith(broker.Outgoing{MessageID: "a", Body: []byte("one"), Debounce: time.Millisecond})
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newJobRig(t, "")
			goOn := reach(r)
			written := r.redis.Written(t)
			goOn()
			r.runJob().settle()
			r.recoverFrom(written, nil)
			r.wantJob("a", "", "completed one")
			r.wantNoMessage()
			r.wantLogged("one")
		})
	}
}

func TestADebounceAfterTheLossRunsToo(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	debounce := func(body string, period time.Duration) {
		r.startWith(broker.Outgoing{MessageID: "a", Body: []byte(body), Debounce: period})
	}
	debounce("stale", time.Hour)
	written := r.redis.Written(t)
	debounce("", time.Millisecond)
	r.step("charge...", "").settle()
	r.recoverFrom(written, func() { debounce("later", time.Millisecond) })
	r.step("ship", broker.JobCompleted).settle()
	r.runJob().settle()
	r.wantJob("a", "", "completed later")
	r.wantNoMessage()
	r.wantLogged("charge... ship later")
}

func TestAWokenWorkflowGoesOnAfterTheLoss(t *testing.T) {
	tier.Slow(t)
	for name, wake := range map[string]func(*rig){
		"signalled": func(r *rig) { r.signal("a") },
		"cancelled": func(r *rig) { must(r.b.CancelJob(r.Context(), "work", "a", "")) },
	} {
		t.Run(name, func(t *testing.T) {
			r := newJobRig(t, "")
			r.start("a", "")
			r.step("wait", "").settle()
			written := r.redis.Written(t)
			wake(r)
			r.step("one...", "").settle()
			r.recoverFrom(written, nil)
			if job := r.wantJob("a", "", "queued"); job.Cancelling != (name == "cancelled") {
				t.Errorf("the job is %+v", job)
			}
			r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
			r.step("two", broker.JobCompleted).settle()
			r.wantJob("a", "", "completed two")
			r.wantLogged("wait one... two")
		})
	}
}

func TestALostWorkflowIsRestoredWithItsProperties(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	written := r.redis.Written(t)
	started := r.startWith(broker.Outgoing{MessageID: "a|b", Type: "order", Properties: map[string]string{"tenant": "x&y"}})
	r.step("begin...", "").settle()
	r.step("charge...", "").settle()
	r.recoverFrom(written, nil)
	if job := r.wantJob("a|b", started.UID, "queued"); !job.CreatedAt.Equal(started.CreatedAt) {
		t.Errorf("created at %v, want %v", job.CreatedAt, started.CreatedAt)
	}
	r.start("a|b", "a retry")
	d := r.step("ship", broker.JobCompleted)
	if m := d.unit.Messages[0]; m.Type != "order" || m.Properties["tenant"] != "x&y" || m.Journal.Pages != 2 {
		t.Errorf("its message is %+v", m)
	}
	d.settle()
	r.wantJob("a|b", started.UID, "completed ship")
	r.wantNoMessage()
	r.wantLogged("begin... charge... ship")
}

func TestARetryThatBeatsTheSweepJoinsTheLostWorkflow(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	written := r.redis.Written(t)
	first := r.start("a", "")
	r.step("begin...", "").settle()
	r.step("charge...", "").settle()
	var retry broker.Job
	r.recoverFrom(written, func() {
		retry = r.start("a", "")
		r.receive(1).claim().wantSkipped(model.VerdictPostpone).settle()
	})
	r.step("ship", broker.JobCompleted).die() // so a sweep applies this one too
	r.sweep()
	r.wantJob("a", first.UID, "completed ship")
	r.wantJob("a", retry.UID, "completed ship")
	r.wantNoMessage()
	r.wantLogged("begin... charge... ship")
}

func TestAStartAfterALostWorkflowHadEndedIsANewJob(t *testing.T) {
	tier.Slow(t)
	for settings, want := range map[string]string{"": "begin... ship next", ", requires_duplicate_detection: on": "begin... ship"} {
		t.Run(want, func(t *testing.T) {
			r := newJobRig(t, settings)
			written := r.redis.Written(t)
			r.start("a", "")
			r.step("begin...", "").settle()
			r.step("ship", broker.JobCompleted).settle()
			r.recoverFrom(written, func() { r.start("a", "next") })
			if settings == "" {
				d := r.runJob()
				if d.settle(); d.unit.Messages[0].Journal != nil {
					t.Error("the new job has a journal")
				}
			}
			r.wantJob("a", "", "completed "+want[strings.LastIndex(want, " ")+1:])
			r.wantNoMessage()
			r.wantLogged(want)
		})
	}
}

func TestALostWorkflowReplacesTheJobThatWasCancelledBeforeIt(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	earlier := r.start("a", "cancelled")
	written := r.redis.Written(t)
	must(r.b.CancelJob(r.Context(), "work", "a", ""))
	r.start("a", "")
	r.step("begin...", "").settle()
	r.recoverFrom(written, nil)
	r.wantJob("a", earlier.UID, "cancelled")
	r.step("ship", broker.JobCompleted).settle()
	r.wantNoMessage()
	r.wantLogged("begin... ship")
}

func TestAStartThatComesAgainRunsNoJobTwice(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.send("", "upstream")
	written := r.redis.Written(t)
	sendWithoutDatabase := func() {
		r.queue = "in"
		d := r.receive(1)
		start := model.Effect{Kind: model.EffectSendTo, Queue: "work", UID: "the same uid", Message: broker.Outgoing{MessageID: "a", Body: []byte("one")}}
		d.result.Settlement = model.Settlement{Unit: d.unit, Verdict: model.VerdictCommit, Effects: []model.Effect{start}}
		d.settle()
		r.queue = "work"
	}
	sendWithoutDatabase()
	r.runJob().settle()
	r.recoverFrom(written, nil)
	sendWithoutDatabase()
	r.wantJob("a", "", "completed one")
	r.wantNoMessage()
}

func TestAJobThatCannotBeRestoredIsNamed(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "", func(o *Options, _ pgtest.Database) { o.Horizon = 200 * time.Millisecond })
	written := r.redis.Written(t)
	r.start("a", "")
	r.step("begin...", "").settle()
	redistest.Eventually(t, "the first receipt to go", func() bool { return r.sweep() == 0 && r.sql("SELECT count(*) FROM parley.pending") == "0" })
	r.db.opt.Horizon = time.Minute
	r.step("charge...", "").settle()
	r.step("reserve...", "").settle()
	r.loseWrites(written)
	if report := r.report(); report.RewoundQueues != 1 {
		t.Errorf("the report, on which the alert rests: %+v", report)
	}
	if job := r.wantJob("a", "", "failed"); job.Reason != "MessageLost" {
		t.Errorf("its reason is %q", job.Reason)
	}
	var named []any
	r.check(r.b.Events(t.Context(), broker.EventQuery{}, func(e broker.Event) bool {
		if e.Type == "job_lost" {
			named = append(named, e.Fields["message_id"])
		}
		return true
	}))
	if fmt.Sprint(named) != "[a]" {
		t.Errorf("the events name %v", named)
	}
	r.wantNoMessage()
}

func TestACopyOfRedisIsRejectedWhileTheOriginalIsLive(t *testing.T) {
	tier.Slow(t)
	production := newRig(t, withOutbox)
	production.check(production.db.Ping(t.Context()))
	production.run()

	drill := newRedisFor(t, production.pg, withOutbox)
	host, port, _ := strings.Cut(production.redis.Addr(), ":")
	drill.check(drill.redis.Client(t).Do(t.Context(), "REPLICAOF", host, port).Err())
	drill.redis.AwaitReplica(t)
	drill.check(drill.redis.Client(t).Do(t.Context(), "REPLICAOF", "NO", "ONE").Err())
	if err := drill.db.Ping(t.Context()); !errors.Is(err, broker.ErrDatabaseSchema) || !strings.Contains(err.Error(), "a copy") {
		t.Fatalf("the copy: %v", err)
	}
	drill.run()

	production.redis.Restart(t)
	production.sql("INSERT INTO parley.outbox (queue, body) VALUES ('out', 'a')")
	production.wantBodies("out", "a")
	if report := drill.report(); !strings.Contains(report.Error, "another Redis") {
		t.Errorf("the copy's report: %+v", report)
	}
	drill.wantBodies("out", "")
}

func TestARetryWithAnIdempotencyKeyRunsOnceAfterTheLoss(t *testing.T) {
	tier.Slow(t)
	for _, when := range []string{"before the sweep", "after the sweep"} {
		t.Run(when, func(t *testing.T) {
			r := newJobRig(t, "")
			var job broker.Job
			start := func() {
				sent := must(r.b.SendWith(t.Context(), "work", broker.SendOptions{IdempotencyKey: "k"}, broker.Outgoing{Body: []byte("one")}))
				job = must(r.b.StartedJob(t.Context(), "work", sent.Receipts[0]))
			}
			awaitPeriodOfKeys(t)
			written := r.redis.Written(t)
			start()
			r.runJob().settle()
			if when == "before the sweep" {
				r.recoverFrom(written, start)
			} else {
				r.recoverFrom(written, nil)
				start()
			}
			r.wantJob(job.ID, job.UID, "completed one")
			r.wantNoMessage()
			r.wantLogged("one")
		})
	}
}

// awaitPeriodOfKeys avoids the last minute before the uids of idempotency keys change.
func awaitPeriodOfKeys(t *testing.T) {
	const period = model.DefaultIdempotencyWindow / 2
	redistest.Eventually(t, "the next period", func() bool { return time.Duration(time.Now().UnixNano())%period < period-50*time.Second })
}

func TestAWorkflowThatIsBehindTheDatabaseIsParked(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.start("half-run", "")
	r.step("reserve", "").settle()
	r.start("queued", "")
	written := r.redis.Written(t)
	r.step("begin", "").settle()
	r.signal("half-run")
	r.step("charge", "").settle()
	r.sql("DELETE FROM parley.pending") // as after the horizon
	r.recoverFrom(written, func() { r.signal("half-run") })
	for range 2 {
		r.receive(1).claim().wantSkipped(model.VerdictDeadLetter).settle()
	}
	for _, id := range []string{"half-run", "queued"} {
		if job := r.wantJob(id, "", "failed"); job.Reason != model.ReasonReceiptLost {
			t.Errorf("job %s has the reason %q", id, job.Reason)
		}
	}
	must(r.b.RetryJob(t.Context(), "work", "half-run", ""))
	r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
	r.step("again", broker.JobCompleted).settle()
	r.wantLogged("reserve begin charge again")
}

func TestACancelBeforeTheSweepHidesNoCommit(t *testing.T) {
	tier.Slow(t)
	cancel := func(r *rig) broker.Job { return must(r.b.CancelJob(r.Context(), "work", "a", "")) }
	for _, before := range []string{"a delivery", "an idle reader", "no host"} {
		t.Run("with "+before+" before the snapshot", func(t *testing.T) {
			r := newJobRig(t, "")
			if before == "an idle reader" {
				options := model.ReaderOptions{Slots: 1, Limit: 1, Lease: time.Minute, Inbox: true}
				r.check(must(r.b.OpenReader(t.Context(), "work", options)).Close(t.Context()))
			}
			started := r.start("a", "one")
			if before == "a delivery" {
				r.receive(1).claim().end(model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError}).settle()
			}
			r.messages("work") // maintenance notes the server
			written := r.redis.Written(t)
			r.runJob().settle()
			r.recoverFrom(written, func() {
				if job := cancel(r); before != "no host" && (!job.Cancelling || !r.hasEvent("server_changed")) {
					t.Errorf("the cancel gave %+v, or the restart has no event", job)
				}
			})
			r.wantJob("a", started.UID, "completed one")
			r.wantOneRecord()
			r.wantLogged("one")
		})
	}
	t.Run("of a workflow on a queue that had no host", func(t *testing.T) {
		r := newJobRig(t, "")
		started := r.start("a", "")
		written := r.redis.Written(t)
		r.step("charge", "").settle()
		r.recoverFrom(written, func() { cancel(r) })
		if job := r.wantJob("a", started.UID, "queued"); !job.Cancelling {
			t.Error("the restored workflow is not cancelled")
		}
		r.step("refund", broker.JobCancelled).settle()
		r.wantOneRecord()
		r.wantLogged("charge refund")
	})
	t.Run("of a sender's retry", func(t *testing.T) {
		r := newJobRig(t, "")
		written := r.redis.Written(t)
		r.start("a", "")
		r.step("begin...", "").settle()
		r.step("charge", "").settle()
		r.recoverFrom(written, func() {
			r.start("a", "")
			cancel(r)
		})
		d := r.step("refund", broker.JobCancelled)
		if d.settle(); d.unit.Messages[0].Journal.Cancel != broker.CancelAndUndo {
			t.Error("the restored workflow is not cancelled")
		}
		r.wantLogged("begin... charge refund")
	})
}

func TestACancelThatAnOlderReleaseEvictedPassesToTheRestoredWorkflow(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	for _, tc := range []struct {
		member  string
		created time.Duration // from now
		want    broker.Cancellation
	}{{"|a", time.Hour, broker.CancelAndUndo}, {"cancelled|a", time.Hour, broker.CancelAtOnce}, {"|a", -time.Hour, broker.NotCancelled}} {
		r.check(r.redis.Client(t).Del(t.Context(), "{shop/work}:jobs:evictedcancels").Err())
		written := r.redis.Written(t)
		r.start("a", "")
		r.step("charge...", "").settle()
		r.recoverFrom(written, func() {
			r.check(r.redis.Client(t).Do(t.Context(), "ZADD", "{shop/work}:jobs:evictedcancels", time.Now().Add(tc.created).UnixMilli(), tc.member).Err())
		})
		d := r.step("end", broker.JobCancelled)
		if d.settle(); d.unit.Messages[0].Journal.Cancel != tc.want {
			t.Errorf("after %+v, the restored workflow has the cancellation %d", tc, d.unit.Messages[0].Journal.Cancel)
		}
	}
}

// requestChild commits a page of the next workflow, with a request to its child kid on the queue kids.
func (r *rig) requestChild(what string, pages int) {
	page := model.Effect{Kind: model.EffectJournal, Journal: &model.JournalCommit{Page: []byte(what), Pages: pages, Digest: "v1", Children: true}}
	child := model.Effect{Kind: model.EffectChild, From: "work", Queue: "kids", Text: what, UID: "uid", Message: broker.Outgoing{MessageID: "kid"}}
	r.receive(1).claim().end(model.Settlement{Verdict: model.VerdictCommit, Effects: []model.Effect{page, child}}).settle()
}

func TestDeletingAParkedParentUndoesNoChildThatHadCompleted(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	r.apply("queues: [{name: kids, jobs: {}}]")
	r.start("a", "")
	r.requestChild(model.ChildStart, 1)
	r.queue = "kids"
	r.step("pack...", "").settle()
	written := r.redis.Written(t)
	r.step("ship", broker.JobCompleted).settle()
	r.queue = "work"
	r.requestChild(model.ChildStart, 2)
	r.sql("DELETE FROM parley.pending") // as after the horizon
	r.recoverFrom(written, func() { r.signal("a") })
	for _, r.queue = range []string{"kids", "work"} {
		r.receive(1).claim().wantSkipped(model.VerdictDeadLetter).settle()
	}
	must(r.b.Purge(t.Context(), broker.FormatDeadLetterPath("work")))
	r.wantNoMessage()
	must(r.b.Repair(t.Context()))
	if kid := must(r.b.Job(t.Context(), "kids", "kid", "")); kid.Cancelling || !kid.DeadLettered {
		t.Errorf("the child is %+v", kid)
	}
	r.wantLogged("pack... ship")
}

func TestATurnRecordsAnEmptyReceiptUnlessItIsLate(t *testing.T) {
	tier.Slow(t)
	r := newJobRig(t, "")
	for _, id := range []string{"timely", "late"} {
		r.start(id, "")
		d := r.receive(1).claim().end(model.Settlement{Verdict: model.VerdictCommit})
		receipt := d.receipt()
		if id == "late" {
			receipt.Deadline = time.UnixMilli(1)
		}
		d.settle()
		r.wantJob(id, "", "completed")
		at := must(r.b.AppliedAt(t.Context(), "work", receipt.Source, []int64{receipt.Number}))[0]
		if at.IsZero() != (id == "late") {
			t.Errorf("the %s receipt was applied at %v", id, at)
		}
	}
}
