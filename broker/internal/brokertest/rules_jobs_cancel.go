package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// jobCancelRules are about cancelling jobs.
var jobCancelRules = []test{
	{"a job that nobody holds is cancelled at once", func(e *env) {
		js := e.jobs(func(q *broker.QueueSettings) { q.Fairness.Key = "tenant" })
		cancelUnheld(e, js)
		e.alter(jobQueue, func(q *broker.QueueSettings) { q.Fairness.Key = "" })
		e.keep()
		cancelUnheld(e, js)
	}},
	{"a cancelled attempt commits nothing and counts nothing, however it ends", func(e *env) {
		js := e.jobs()
		w := e.open(jobQueue, 1)
		withEffects := func(u *model.Unit) model.Settlement { return commit(u, result("r"), sendTo(sinkQueue, "effect")) }
		for _, end := range []func(*model.Unit) model.Settlement{withEffects, failure, deadLetter, release, func(u *model.Unit) model.Settlement { return commit(u) }} {
			js.start("a", 0)
			u := w.one("a")
			job := js.cancel("a")
			e.equal("status, and cancelling", []any{job.Status, job.Cancelling}, "[running true]")
			answers, _ := js.ReportJobs(e.ctx, jobQueue, []model.JobReport{{Reader: w.r.Name(), ID: "a"}})
			e.wantErr("heartbeat", answers[0], broker.ErrJobCancelled)
			e.equal("consequence", w.settle(end(u)).Consequence, model.Released)
			e.equal("failed attempts", len(js.is("a", broker.JobCancelled).Attempts), 0)
			js.empty()
		}
		e.equal("effects", e.peek(sinkQueue), "[]")
	}},
	{"a commit that came first stands", func(e *env) {
		js := e.jobs()
		e.send(jobQueue, "a", "b")
		w := e.open(jobQueue, 2)
		units := w.receive().Units
		js.cancel("b")
		w.settleTake(commit(units[0], result("r")), commit(units[1], result("r")))
		_, err := js.CancelJob(e.ctx, jobQueue, "a", "")
		e.wantErr("cancel", err, broker.ErrJobStatus)
		e.equal("result", string(js.is("a", broker.JobCompleted).Result), "r")
		js.is("b", broker.JobCancelled)
	}},
	{"a receiver learns of a cancellation when it renews or completes", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		token := e.token.take(jobQueue, 1, "a")[0].Token
		js.cancel("a")
		_, err := e.h.Broker.Renew(e.ctx, jobQueue, token)
		e.wantErr("renew", err, broker.ErrJobCancelled)
		_, err = e.h.Broker.Settle(e.ctx, jobQueue, token, commit(nil, result("r")))
		e.wantErr("complete", err, broker.ErrJobCancelled)
		js.is("a", broker.JobCancelled)
		js.empty()
	}},
	{"a workflow's step cannot commit after its cancel, and its undo step can", func(e *env) {
		js := e.jobs()
		page := func(number int, heeded broker.Cancellation, outcome broker.JobStatus) model.Effect {
			c := model.JournalCommit{Page: []byte("page"), Pages: number, Digest: "v1", Wake: time.UnixMilli(1), Heeded: heeded, Outcome: outcome}
			return model.Effect{Kind: model.EffectJournal, Journal: &c}
		}
		js.start("a", 0)
		w := e.open(jobQueue, 1)
		w.commit(w.one("a"), page(1, broker.NotCancelled, ""))
		step := w.one("") // only the first message of a workflow has a body
		js.cancel("a")
		w.want(model.Released, commit(step, page(2, broker.NotCancelled, broker.JobCompleted)))
		w.commit(w.one(""), page(2, broker.CancelAndUndo, broker.JobCancelled))
		js.is("a", broker.JobCancelled)
		js.empty()
	}},
	{"renewals keep the lock of a cancelled job for ten minutes", func(e *env) {
		js := e.jobs(func(q *broker.QueueSettings) { q.LockDuration = 4 * time.Minute })
		js.start("a", 0)
		token := e.token.take(jobQueue, 1, "a")[0].Token
		js.cancel("a")
		for range 3 {
			e.advance(3 * time.Minute)
			_, err := e.h.Broker.Renew(e.ctx, jobQueue, token)
			e.wantErr("renew", err, broker.ErrJobCancelled)
			js.is("a", broker.JobRunning)
		}
		e.advance(time.Minute + time.Second)
		js.is("a", broker.JobCancelled)
		e.token.lost("past the limit", jobQueue, token)
		js.empty()
	}},
	{"a cancelled job ends without a failure when its holder has died", func(e *env) {
		js := e.jobs(func(q *broker.QueueSettings) { q.MaxDelivery, q.LockDuration = 1, time.Second })
		e.send(jobQueue, "of a receiver", "of a host")
		e.token.take(jobQueue, 1, "of a receiver")
		e.open(jobQueue, 1).one("of a host")
		js.cancel("of a receiver")
		js.cancel("of a host")
		e.expire()
		for _, id := range []string{"of a receiver", "of a host"} {
			e.equal("failed attempts", len(js.is(id, broker.JobCancelled).Attempts), 0)
		}
		js.empty()
	}},
	{"with a database, the delivery that claims the inbox decides", func(e *env) {
		js := e.jobs()
		e.send(jobQueue, "committed", "rolled back", "never delivered")
		js.inboxWorker().one("committed")
		js.inboxWorker().one("rolled back")
		e.expire()
		e.equal("never delivered", js.cancel("never delivered").Status, broker.JobCancelled)
		e.equal("in doubt", []bool{js.cancel("committed").Cancelling, js.cancel("rolled back").Cancelling}, "[true true]")
		e.advance(time.Second)
		w := js.inboxWorker()
		w.want(model.Released, release(w.one("committed"))) // as a host that could not ask the database
		u := w.one("committed")
		e.equal("mark", u.Messages[0].Properties[model.PropertyCancelled], "1")
		w.commit(u)
		w.want(model.Released, model.Settlement{Unit: w.one("rolled back"), Verdict: model.VerdictRelease, JobCancelled: true})
		js.is("committed", broker.JobCompleted)
		js.is("rolled back", broker.JobCancelled)
		js.empty()
	}},
	{"with a database, a cancel ends a postponement, and a rollback leaves no doubt", func(e *env) {
		js := e.jobs()
		e.send(jobQueue, "postponed", "failed")
		w := js.inboxWorker()
		w.want(model.Postponed, model.Settlement{Unit: w.one("postponed"), Verdict: model.VerdictPostpone, Pause: time.Hour})
		w.fail(w.one("failed"))
		e.equal("statuses", []broker.JobStatus{js.cancel("postponed").Status, js.cancel("failed").Status}, "[queued cancelled]")
		w.one("postponed")
	}},
}

func cancelUnheld(e *env, js jobs) {
	e.send(jobQueue, "dead", "backoff", "released", "unread")
	js.start("scheduled", time.Hour)
	w := e.open(jobQueue, 1)
	w.want(model.DeadLettered, deadLetter(w.one("dead")))
	w.fail(w.one("backoff"))
	w.want(model.Released, release(w.one("released")))
	for _, id := range []string{"dead", "backoff", "released", "unread", "scheduled", "scheduled"} {
		job := js.cancel(id)
		e.equal(id, []any{job.Status, job.Cancelling, job.Error}, "[cancelled false ]")
	}
	w.none()
	w.close()
	js.empty()
}

// debounceRules are about debounced jobs.
var debounceRules = []test{
	{"a debounced start replaces body and due time, up to max_wait", func(e *env) {
		js := e.jobs(func(q *broker.QueueSettings) { q.Jobs.MaxWait = 25 * time.Second })
		first := js.debounce("a", "1", 10*time.Second)
		for _, want := range []time.Duration{19 * time.Second, 25 * time.Second} {
			e.advance(9 * time.Second)
			job := js.debounce("a", want.String(), 10*time.Second)
			e.equal("same job, and its delay", []any{job.UID == first.UID, job.DueAt.Sub(job.CreatedAt)}, []any{true, want})
		}
		e.equal("a start without debounce", js.start("a", 0).Duplicate, true)
		e.advance(7 * time.Second)
		w := e.open(jobQueue, 2)
		u := w.one("25s")
		e.equal("properties", u.Messages[0].Properties, "map[]")
		w.commit(u)
		js.empty()
	}},
	{"the latest body runs after a job that has started", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		w := e.open(jobQueue, 2)
		w.fail(w.one("a"))
		w.close()
		js.debounce("a", "2", time.Second)
		next := js.debounce("a", "3", time.Second)
		e.equal("it waits for", next.After, js.is("a", broker.JobRetrying).UID)
		e.advance(30 * time.Second)
		e.advance(30 * time.Second)
		w = e.open(jobQueue, 2)
		u := w.one("a")
		w.none()
		w.commit(u)
		e.equal("the current job", js.is("a", broker.JobScheduled).UID, next.UID)
		e.keep()
		w.commit(w.one("3"))
		e.equal("completed", js.list(broker.JobCompleted, 10), "[a a]")
		js.empty()
	}},
	{"a cancel takes the debounced job behind it too", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		next := js.debounce("a", "2", time.Second)
		js.must(js.CancelJob(e.ctx, jobQueue, "a", next.UID))
		js.is("a", broker.JobQueued)
		js.debounce("a", "3", time.Second)
		js.cancel("a")
		e.equal("cancelled", js.list(broker.JobCancelled, 10), "[a a a]")
		js.empty()
	}},
	{"an owner debounces only its own jobs", func(e *env) {
		js := e.jobs()
		var duplicates []bool
		for _, owner := range []string{"a&b", "other", "a&b", ""} {
			duplicates = append(duplicates, js.send(broker.SendOptions{JobOwner: owner}, broker.Outgoing{MessageID: "a", Debounce: time.Second}).Duplicate)
		}
		e.equal("duplicates and owner", []any{duplicates, js.is("a", broker.JobScheduled).Owner}, "[[false true false false] a&b]")
	}},
}
