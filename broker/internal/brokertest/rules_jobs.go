package brokertest

import (
	"fmt"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// jobRules are about the life of a job.
var jobRules = []test{
	{"a job has a record from its send to its retention", func(e *env) {
		js := e.jobs()
		keys, _ := e.h.Usage()
		js.gone("a")
		js.start("a", time.Second)
		created := js.is("a", broker.JobScheduled)
		e.equal("delay", created.DueAt.Sub(created.CreatedAt), time.Second)
		e.advance(time.Second)
		js.is("a", broker.JobQueued)
		w := e.open(jobQueue, 1)
		u := w.one("a")
		e.equal("uid of the delivery", u.Messages[0].JobUID, js.is("a", broker.JobRunning).UID)
		e.equal("properties", u.Messages[0].Properties, map[string]string{})
		w.fail(u)
		w.close()
		failed := js.is("a", broker.JobRetrying)
		e.equal("backoff, and whether it has an error", []any{failed.DueAt.Sub(failed.StartedAt), failed.Error != ""}, "[1m0s true]")
		e.advance(time.Minute)
		w = e.open(jobQueue, 1)
		w.commit(w.one("a"), result("draft"), result("42"), model.Effect{Kind: model.EffectPutState, Key: "k", Value: []byte("v")})
		w.close()
		done := js.is("a", broker.JobCompleted)
		e.equal("result, error, attempts, failures", []any{string(done.Result), done.Error, done.Attempt, len(done.Attempts)}, "[42  2 1]")
		e.equal("duration", done.FinishedAt.Sub(done.CreatedAt), 61*time.Second)
		e.advance(broker.DefaultJobRetention - time.Second)
		js.is("a", broker.JobCompleted)
		e.advance(2 * time.Second)
		js.gone("a")
		js.empty()
		if after, _ := e.h.Usage(); after > keys+1 { // one key may stay: the sender's call counter
			e.t.Fatalf("%d keys before the job, and %d after its retention", keys, after)
		}
	}},
	{"a result commits with its unit or not at all", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		w := e.open(jobQueue, 1)
		w.commit(w.one("a"), result("half"), bury(0, "Bad"))
		e.equal("error", js.is("a", broker.JobFailed).Reason, "Bad")
		js.must(js.RetryJob(e.ctx, jobQueue, "a", ""))
		w.commit(w.one("a"))
		e.equal("result", js.is("a", broker.JobCompleted).Result == nil, true)
	}},
	{"an id is unique until its job is final", func(e *env) {
		js := e.jobs()
		repeated := func(when string, want bool) {
			e.t.Helper()
			e.equal("duplicate "+when, js.start("a", 0).Duplicate, want)
		}
		sent, err := e.h.Broker.Send(e.ctx, jobQueue, message("a"), message("a"))
		e.equal("one batch", []any{err, sent[0].Duplicate, sent[1].Duplicate}, "[<nil> false true]")
		w := e.open(jobQueue, 1)
		u := w.one("a")
		repeated("while running", true)
		w.want(model.DeadLettered, deadLetter(u))
		repeated("with a dead letter", true)
		first := js.is("a", broker.JobFailed)
		if _, err := e.h.Broker.Purge(e.ctx, broker.FormatDeadLetterPath(jobQueue)); err != nil {
			e.t.Fatal(err)
		}
		e.equal("has a dead letter, before and after the purge", []bool{first.DeadLettered, js.is("a", broker.JobFailed).DeadLettered}, "[true false]")
		repeated("after the purge", false)
		e.equal("the earlier job, by its uid", js.must(js.Job(e.ctx, jobQueue, "a", first.UID)).Status, broker.JobFailed)
		again := model.Effect{Kind: model.EffectSendTo, Queue: jobQueue, Message: message("a")}
		w.commit(w.one("a"), again, again)
		js.is("a", broker.JobQueued)
		e.equal("all jobs", js.list("", 2), "[a a a]")
	}},
	{"a handler's send and a forwarded message start jobs, unless they cannot be one", func(e *env) {
		js := e.jobs()
		e.send(plainQueue, "m")
		w := e.open(plainQueue, 1)
		w.commit(w.one("m"), sendTo(jobQueue, "sent"))
		e.transmitAll(plainQueue)
		js.is("sent", broker.JobQueued)
		e.alter(sinkQueue, func(q *broker.QueueSettings) { q.ForwardTo = jobQueue })
		e.send(sinkQueue, "forwarded")
		e.sendSession(sinkQueue, "s", "in a session")
		e.transmitAll(sinkQueue)
		js.is("forwarded", broker.JobQueued)
		e.equal("reason", e.dead(sinkQueue)[0].Dead.Reason, broker.ErrNotForJobs.Reason)
		e.audit(jobQueue)
	}},
	{"a property cannot pose as one of a job", func(e *env) {
		js := e.jobs()
		m := broker.Outgoing{MessageID: "a", Body: []byte("a"), Properties: map[string]string{"myparley.job": "7-x", "myparley.start": "5000:x", "myparley.uid": "u"}}
		js.send(broker.SendOptions{}, m)
		w := e.open(jobQueue, 1)
		u := w.one("a")
		e.equal("properties", u.Messages[0].Properties, m.Properties)
		w.commit(u)
		e.equal("attempts", js.is("a", broker.JobCompleted).Attempt, 1)
	}},
	{"a retry resubmits a failed job and ends a backoff", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		_, err := js.RetryJob(e.ctx, jobQueue, "a", "")
		e.wantErr("retry of a queued job", err, broker.ErrJobStatus)
		w := e.open(jobQueue, 1)
		w.fail(w.one("a"))
		js.must(js.RetryJob(e.ctx, jobQueue, "a", ""))
		e.keep()
		w.want(model.DeadLettered, failure(w.one("a")))
		failed := js.is("a", broker.JobFailed)
		e.equal("the handler's error", strings.HasPrefix(failed.Error, model.ReasonHandlerError), true)
		e.equal("status and uid", js.must(js.RetryJob(e.ctx, jobQueue, "a", "")).UID, failed.UID)
		w.commit(w.one("a"))
		e.equal("attempts", js.is("a", broker.JobCompleted).Attempt, 3)
		js.empty()
	}},
	{"a retry during an outage says that the store is unreachable", func(e *env) {
		js := e.jobs()
		e.must(e.h.Broker.DeadLetterMessage(e.ctx, jobQueue, js.start("a", 0).SequenceNumber, "Operator", "why"))
		for skip := 0; js.must(js.Job(e.ctx, jobQueue, "a", "")).DeadLettered; skip++ {
			e.h.LoseCall(skip, 1000)
			_, err := e.h.Broker.(model.Jobs).RetryJob(e.ctx, jobQueue, "a", "")
			if e.h.Calm(); err != nil {
				e.wantErr(fmt.Sprint("after call ", skip), err, broker.ErrUnreachable)
			}
		}
	}},
	{"only the lock holder reports progress, which outlives a rollback", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		w, other := e.open(jobQueue, 1), e.open(jobQueue, 1)
		report := func(w *worker, progress string) error {
			answers, err := js.ReportJobs(e.ctx, jobQueue, []model.JobReport{{Reader: w.r.Name(), ID: "a", Progress: []byte(progress)}})
			if err != nil {
				return err
			}
			return answers[0]
		}
		u := w.one("a")
		e.wantErr("the holder", report(w, "40"), nil)
		e.wantErr("another reader", report(other, "1"), broker.ErrLockLost)
		e.wantErr("too much", report(w, strings.Repeat("x", model.MaxJobProgress+1)), broker.ErrJobDataSize)
		w.fail(u)
		e.wantErr("after the settlement", report(w, "2"), broker.ErrLockLost)
		e.equal("progress", string(js.is("a", broker.JobRetrying).Progress), "40")
	}},
	{"a receiver completes with a result", func(e *env) {
		js := e.jobs(func(q *broker.QueueSettings) { q.MaxMessageSize = 100 })
		js.start("a", 0)
		token := e.token.take(jobQueue, 1, "a")[0].Token
		answers, err := js.ReportJobs(e.ctx, jobQueue, []model.JobReport{{Token: token, Progress: []byte("half")}})
		e.equal("report", []any{answers, err}, "[[<nil>] <nil>]")
		_, err = e.h.Broker.Settle(e.ctx, jobQueue, token, commit(nil, result(strings.Repeat("x", 101))))
		e.wantErr("a large result", err, broker.ErrJobDataSize)
		_, err = e.h.Broker.Settle(e.ctx, jobQueue, token, model.Settlement{Verdict: model.VerdictDefer})
		e.wantErr("deferral", err, broker.ErrNotForJobs)
		e.token.settle(jobQueue, token, commit(nil, result("ok")), model.Committed)
		job := js.is("a", broker.JobCompleted)
		e.equal("progress and result", string(job.Progress)+" "+string(job.Result), "half ok")
	}},
	{"lists filter by status and show each job once", func(e *env) {
		js := e.jobs()
		e.send(jobQueue, "done", "dead", "backoff", "busy", "dropped", "q1", "q2")
		js.start("later", time.Hour)
		w := e.open(jobQueue, 1)
		w.commit(w.one("done"))
		w.want(model.DeadLettered, deadLetter(w.one("dead")))
		w.fail(w.one("backoff"))
		w.one("busy")
		js.cancel("dropped")
		var lists [][]string
		for _, status := range model.JobStatuses() {
			lists = append(lists, js.list(status, 1))
		}
		e.equal("by status", lists, "[[later] [q2 q1] [busy] [backoff] [] [done] [dead] [dropped]]")
		first, _ := js.ListJobs(e.ctx, jobQueue, "", "", 3)
		e.equal("counts", first.Counts, "map[cancelled:1 completed:1 failed:1 queued:2 retrying:1 running:1 scheduled:1 waiting:0]")
		js.cancel("q2")
		rest, _ := js.ListJobs(e.ctx, jobQueue, "", first.Next, 100)
		e.equal("the second page", []any{len(rest.Jobs), rest.Jobs[0].ID, rest.Next}, "[5 dropped ]")
	}},
	{"a waiter stays with its job when the id is used again", func(e *env) {
		js := e.jobs()
		js.start("a", 0)
		w := e.open(jobQueue, 1)
		u := w.one("a")
		var seen []string
		err := js.WatchJob(e.ctx, jobQueue, "a", "", func(job broker.Job) bool {
			if seen = append(seen, fmt.Sprint(job.Status, " ", string(job.Result))); len(seen) == 1 {
				w.commit(u, result("first"), sendTo(jobQueue, "a"))
			}
			return true
		})
		e.equal("what it saw", []any{seen, err}, "[[running  completed first] <nil>]")
	}},
	{"finished jobs are bounded by count and by max_size, but not while they have a dead letter", func(e *env) {
		js := e.jobs(func(q *broker.QueueSettings) { q.Jobs.MaxFinished, q.MaxMessageSize, q.MaxSize = 3, 8000, 10_000 })
		e.send(jobQueue, numbered("j", 6)...)
		w := e.open(jobQueue, 1)
		w.want(model.DeadLettered, deadLetter(w.one("j0")))
		for _, id := range numbered("j", 6)[1:] {
			w.commit(w.one(id), result(strings.Repeat("x", 2000)))
		}
		e.equal("for their waiters", js.list("", 10), "[j5 j4 j3 j2 j1 j0]")
		w.close()
		e.advance(keptForWaiters)
		e.equal("by count", js.list("", 10), "[j5 j4 j3 j0]")
		js.send(broker.SendOptions{}, broker.Outgoing{MessageID: "large", Body: make([]byte, 7000)})
		e.equal("by max_size", js.list("", 10), "[large j5 j0]")
		e.advance(2 * broker.DefaultJobRetention)
		e.equal("by age", js.list("", 10), "[large j0]")
		failed := js.is("j0", broker.JobFailed)
		e.must(e.h.Broker.DeleteMessage(e.ctx, broker.FormatDeadLetterPath(jobQueue), failed.SequenceNumber))
		e.equal("the end of a failure that became final", js.is("j0", broker.JobFailed).FinishedAt, failed.FinishedAt)
	}},
	{"a job ends when its message is deleted or lost", func(e *env) {
		js := e.jobs()
		numbers := e.send(jobQueue, "lost", "deleted", "buried", "purged")
		unscheduled := js.start("unscheduled", time.Hour)
		js.start("purged later", time.Hour)
		w := e.open(jobQueue, 1)
		u := w.one("lost")
		w.want(model.Released, release(u))
		e.h.LoseEntry(jobQueue, u.Messages[0].Ref)
		w.want(model.Released, release(w.one("deleted")))
		e.wantErr("delete", e.h.Broker.DeleteMessage(e.ctx, jobQueue, numbers[1]), nil)
		e.wantErr("dead-letter", e.h.Broker.DeadLetterMessage(e.ctx, jobQueue, numbers[2], "Operator", "why"), nil)
		e.wantErr("cancel", e.h.Broker.Cancel(e.ctx, jobQueue, unscheduled.SequenceNumber), nil)
		_, err := e.h.Broker.Purge(e.ctx, jobQueue)
		e.wantErr("purge", err, nil)
		e.equal("cancelled", js.list(broker.JobCancelled, 10), "[purged later unscheduled purged deleted]")
		e.equal("errors", []string{js.is("lost", broker.JobFailed).Reason, js.is("buried", broker.JobFailed).Error}, "[MessageLost Operator: why]")
	}},
	{"a job keeps its failed attempts when its message is deleted", func(e *env) {
		js := e.jobs()
		number := js.start("a", 0).SequenceNumber
		w := e.open(jobQueue, 1)
		w.fail(w.one("a"))
		e.must(e.h.Broker.DeleteMessage(e.ctx, jobQueue, number))
		e.equal("failed attempts", len(js.is("a", broker.JobCancelled).Attempts), 1)
	}},
	{"audit finds a job whose unread message is gone, and its repair fails the job", func(e *env) {
		js := e.jobs()
		e.send(jobQueue, numbered("j", 300)...)
		e.h.LoseEntry(jobQueue, "1-0")
		found, err := e.h.Broker.Audit(e.ctx, jobQueue)
		e.equal("found", []any{err, contains(fmt.Sprint(found.Differences), "job j0 with message 1")}, "[<nil> true]")
		js.is("j0", broker.JobQueued)
		_, err = e.h.Broker.Repair(e.ctx, jobQueue)
		e.wantErr("repair", err, nil)
		js.is("j0", broker.JobFailed)
		e.audit(jobQueue)
	}},
	{"a job queue rejects what would go behind a job's back", rejectedForJobs},
	{"jobs are turned on and off only while the queue is empty", func(e *env) {
		js := e.jobs()
		off := []broker.QueueSettings{broker.DefaultQueue(jobQueue, false)}
		js.start("a", 0)
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Queues: off}, false)
		e.wantErr("off with a message", err, broker.ErrQueueInUse)
		js.cancel("a")
		e.apply(broker.Definitions{Queues: off})
		e.keep()
		e.send(jobQueue, "plain")
		on := broker.Definitions{Queues: off}
		on.Queues[0].Jobs, on.Queues[0].OnDeadLetter = broker.DefaultJobs(), "park"
		_, err = e.h.Broker.Apply(e.ctx, on, false)
		e.wantErr("on with a message", err, broker.ErrQueueInUse)
		e.drainAll(jobQueue)
		e.jobs().gone("a")
	}},
}

func rejectedForJobs(e *env) {
	js := e.jobs()
	for want, list := range map[error][]broker.Outgoing{
		broker.ErrNotForJobs: {{TTL: time.Hour}, {SessionID: "s"}},
		broker.ErrName:       {{Type: "parley/Next"}},
		broker.ErrInvalid:    {{Debounce: time.Second}, {MessageID: "a", Debounce: -1}, {MessageID: "a", Debounce: time.Second, Delay: time.Second}},
	} {
		for _, m := range list {
			_, err := e.h.Broker.Send(e.ctx, jobQueue, m)
			e.wantErr(fmt.Sprintf("%+v", m), err, want)
		}
	}
	_, err := e.h.Broker.Send(e.ctx, plainQueue, broker.Outgoing{MessageID: "a", Debounce: time.Second})
	e.wantErr("debounce without jobs", err, broker.ErrNotJobQueue)
	_, err = js.Job(e.ctx, plainQueue, "a", "")
	e.wantErr("a job of another queue", err, broker.ErrNotJobQueue)
	_, err = e.h.Broker.EditMessage(e.ctx, jobQueue, js.start("a", 0).SequenceNumber, broker.Outgoing{SessionID: "a"})
	e.wantErr("edit", err, broker.ErrNotForJobs)
	e.wantErr("state", e.h.Broker.SetSessionState(e.ctx, jobQueue, "a", broker.GroupState{"k": []byte("v")}), broker.ErrNotForJobs)
	u := e.open(jobQueue, 1).one("a")
	e.wantErr("deferral", e.h.Broker.CheckEffect(e.ctx, u, &model.Effect{Kind: model.EffectDefer}), broker.ErrNotForJobs)
	forwarder := broker.DefaultQueue(sinkQueue, false)
	forwarder.ForwardDeadTo = jobQueue
	for _, defs := range []broker.Definitions{{Services: []broker.Service{{Name: "//t/Jobs", Queue: jobQueue}}}, {Queues: []broker.QueueSettings{forwarder}}} {
		_, err = e.h.Broker.Apply(e.ctx, defs, false)
		e.wantErr(fmt.Sprintf("%+v", defs), err, broker.ErrInvalid)
	}
}
