package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// jobDoubtRules are about jobs whose attempt may have committed in a database.
var jobDoubtRules = []test{
	{"a receipt completes a job that is a dead letter meanwhile", func(e *env) {
		js := e.jobs()
		number := js.start("a", 0).SequenceNumber
		u := js.inboxWorker().one("a")
		e.expire()
		e.must(e.h.Broker.DeadLetterMessage(e.ctx, jobQueue, number, "Operator", "why"))
		js.applyReceipt(u, result("42"))
		e.equal("result", string(js.is("a", broker.JobCompleted).Result), "42")
		js.empty()
	}},
	{"a receipt keeps the type of a result", func(e *env) {
		js, text := e.jobs(), result("42")
		text.IsText = true
		js.start("a", 0)
		u := js.inboxWorker().one("a")
		e.expire()
		js.applyReceipt(u, text)
		job := js.is("a", broker.JobCompleted)
		e.equal("result", []any{string(job.Result), job.ResultIsText}, "[42 true]")
	}},
	{"with a database, a retry drops the result of a commit that dead-lettered the job", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		w := js.inboxWorker()
		w.commit(w.one("a"), result("half"), bury(0, "Bad"))
		js.must(js.RetryJob(e.ctx, jobQueue, "a", ""))
		w.commit(w.one("a"))
		e.equal("result", string(js.is("a", broker.JobCompleted).Result), "")
	}},
	{"a job in doubt is not cancelled by a consumer of its dead letter", func(e *env) {
		js, path := e.jobs(), broker.FormatDeadLetterPath(jobQueue)
		number := js.start("a", 0).SequenceNumber
		js.inboxWorker().one("a")
		e.expire()
		e.must(e.h.Broker.DeadLetterMessage(e.ctx, jobQueue, number, "Operator", "why"))
		token := e.token.take(path, 1, "a")[0].Token
		js.cancel("a")
		e.token.settle(path, token, commit(nil), model.Committed)
		js.is("a", broker.JobFailed)
		js.empty()
	}},
	{"after a restart of the store, deleting a message fails a job whose delivery may be lost", func(e *env) {
		js := e.jobs()
		js.start("first", 0)
		w := js.inboxWorker()
		w.commit(w.one("first"))
		for id, remove := range map[string]func(int64) error{
			"deleted": func(number int64) error { return e.h.Broker.DeleteMessage(e.ctx, jobQueue, number) },
			"due":     func(number int64) error { return e.h.Broker.Cancel(e.ctx, jobQueue, number) },
			"purged": func(int64) error {
				_, err := e.h.Broker.Purge(e.ctx, jobQueue)
				return err
			},
		} {
			number := js.start(id, time.Second).SequenceNumber
			js.restart(time.Second)
			e.must(remove(number))
			js.is(id, broker.JobFailed)
		}
	}},
	{"after a restart of the store, a receipt completes a job that is scheduled again", func(e *env) {
		js := e.jobs()
		js.start("first", 0)
		w := js.inboxWorker()
		w.commit(w.one("first"))
		js.start("a", time.Second)
		lost := &model.Unit{Group: "s:a", Messages: []broker.Message{{JobUID: js.is("a", broker.JobScheduled).UID}}}
		js.restart(time.Second)
		js.applyReceipt(lost, result("42"))
		e.equal("result", string(js.is("a", broker.JobCompleted).Result), "42")
		js.empty()
	}},
	{"an external consumer's release leaves a job in doubt", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		js.inboxWorker().one("a")
		e.expire()
		e.advance(time.Hour)
		js.releaseExternally("a")
		e.equal("in doubt", js.cancel("a").Cancelling, true)
		js.releaseExternally("a")
		js.is("a", broker.JobQueued)
		w := js.inboxWorker()
		w.commit(w.one("a")) // the inbox has recorded the message
		js.is("a", broker.JobCompleted)
		js.empty()
	}},
	{"a cancelled job in doubt fails if only external consumers take it", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		js.inboxWorker().one("a")
		e.expire()
		js.cancel("a")
		for range 3 {
			js.releaseExternally("a")
		}
		e.equal("reason", js.is("a", broker.JobFailed).Reason, "OutcomeUnknown")
		js.empty()
	}},
	{"after a restart of the store, a debounce does not replace a job whose delivery may be lost", func(e *env) {
		js := e.jobs()
		js.start("first", 0)
		w := js.inboxWorker()
		w.commit(w.one("first"))
		lost := js.debounce("a", "old", time.Second)
		js.restart(time.Second)
		e.equal("follows", js.debounce("a", "new", time.Hour).After, lost.UID)
		e.equal("in doubt", js.cancel("a").Cancelling, true)
		e.keep()
		w.commit(w.one("old")) // the inbox has recorded the message
		e.equal("the first", js.must(js.Job(e.ctx, jobQueue, "a", lost.UID)).Status, broker.JobCompleted)
	}},
	{"after a restart of the store, a cancel fails a follower whose delivery may be lost", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		js.inboxWorker().one("a")
		follower := js.debounce("a", "new", time.Second)
		js.restart(time.Second)
		js.cancel("a")
		e.equal("the follower", js.must(js.Job(e.ctx, jobQueue, "a", follower.UID)).Reason, "OutcomeUnknown")
	}},
}

// releaseExternally has an external consumer receive a job and release it.
func (js jobs) releaseExternally(id string) {
	js.t.Helper()
	js.env.token.settle(jobQueue, js.env.token.take(jobQueue, 1, id)[0].Token, release(nil), model.Released)
}

// restart advances the clock without maintenance, and then simulates a restart by changing the identity of the store's server.
func (js jobs) restart(after time.Duration) {
	js.h.Advance(after)
	if js.h.Real {
		js.h.SetCounter(jobQueue, "run", 1)
	} else { // the embedded server has no identity to compare
		js.h.SetCounter(jobQueue, "rewound", int(js.env.queue(plainQueue).At.UnixMilli()))
	}
}

// applyReceipt does what a sweep does for an attempt whose host died after the database's commit.
func (js jobs) applyReceipt(u *model.Unit, effects ...model.Effect) {
	js.t.Helper()
	receipts := js.h.Broker.(model.Receipts)
	encoded, err := receipts.EncodeEffects(js.ctx, jobQueue, u, effects)
	js.base.must(err)
	receipt := model.DatabaseReceipt{Source: "db", Number: 1, Group: u.Group, Deadline: js.env.queue(plainQueue).At.Add(time.Hour), Effects: encoded}
	applied, err := receipts.ApplyReceipt(js.ctx, jobQueue, &receipt)
	js.equal("applied", []any{applied, err}, "[true <nil>]")
}
