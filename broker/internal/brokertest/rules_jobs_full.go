package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// fullJobRules need Harness.Full.
var fullJobRules = []test{
	{"a job queue drains, cancels and expires on a full store", func(e *env) {
		js := e.jobs()
		e.send(jobQueue, "dead", "purged", "lost host", "interrupted", "done", "by token", "retried", "queued", "deleted")
		js.start("scheduled", time.Hour)
		js.debounce("done", "follower", time.Second)
		w := e.open(jobQueue, 1)
		w.want(model.DeadLettered, deadLetter(w.one("dead")))
		w.want(model.DeadLettered, deadLetter(w.one("purged")))
		e.open(jobQueue, 1).one("lost host")
		e.h.Full(true)
		defer e.h.Full(false)

		u := w.one("interrupted")
		for _, id := range []string{"dead", "lost host", "interrupted", "queued", "scheduled"} {
			js.cancel(id)
		}
		answers, err := js.ReportJobs(e.ctx, jobQueue, []model.JobReport{{Reader: w.r.Name(), ID: "interrupted", Progress: []byte("1")}})
		e.must(err)
		e.wantErr("heartbeat", answers[0], broker.ErrJobCancelled)
		w.want(model.Released, commit(u))
		w.commit(w.one("done"), result("42"))
		e.token.settle(jobQueue, e.token.take(jobQueue, 1, "by token")[0].Token, commit(nil, result("43")), model.Committed)
		e.equal("result", string(js.is("by token", broker.JobCompleted).Result), "43")
		w.fail(w.one("retried"))
		e.must(e.h.Broker.DeleteMessage(e.ctx, jobQueue, js.is("deleted", broker.JobQueued).SequenceNumber))
		_, err = e.h.Broker.Purge(e.ctx, broker.FormatDeadLetterPath(jobQueue))
		e.must(err)
		e.equal("cancelled", js.list(broker.JobCancelled, 10), "[scheduled deleted queued interrupted dead]")
		e.expire() // from here on, the full store may evict those
		js.is("lost host", broker.JobCancelled)
		e.advance(time.Minute)
		e.equal("what still ran", len(e.drainAll(jobQueue)), 2)
		e.advance(broker.DefaultJobRetention + time.Second)
		e.equal("after the retention", js.list("", 10), "[]")
		js.empty()
	}},
}
