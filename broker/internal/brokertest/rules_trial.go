package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// trial is like failure, for a canary's attempt.
func trial(u *model.Unit) model.Settlement {
	st := failure(u)
	st.Trial = true
	return st
}

// onTrial fails messages on a canary under the strictest limits, and then checks that the limits still apply to other handlers.
func onTrial(e *env) {
	for _, scope := range []string{"message", "queue"} {
		e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.Scope, q.Poison.Rollbacks, q.MaxDelivery = scope, 1, 1 })
		ids := numbered(scope, 6)
		e.send(workQueue, ids...)
		w := e.open(workQueue, 6)
		for _, u := range w.receive().Units {
			w.want(model.RolledBack, trial(u))
		}
		e.equal("status", e.queue(workQueue).Status, broker.QueueActive)
		for _, u := range w.receive().Units {
			e.equal("counts", []int{u.Messages[0].DeliveryCount, u.Messages[0].PoisonCount}, "[1 0]")
			w.commit(u)
		}
		e.equal("dead letters", len(e.dead(workQueue)), 0)
		w.close()
	}
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.Scope, q.Poison.Rollbacks, q.MaxDelivery = "message", 2, 10 })
	e.send(workQueue, "m")
	w := e.open(workQueue, 1)
	w.want(model.RolledBack, trial(w.one("m")))
	w.fail(w.one("m"))
	w.want(model.QueueTurned, failure(w.one("m")))
}

func refusedOnTrial(e *env) {
	e.alter(workQueue, func(q *broker.QueueSettings) { q.Poison.Rollbacks, q.MaxDelivery = 1, 1 })
	c := e.dialog.begin()
	e.dialog.say(c, "m")
	w := e.open(workQueue, 1)
	u := w.one("m")
	end := model.Effect{Kind: model.EffectEnd, Conversation: u.Messages[0].Conversation}
	st := commit(u, end, end)
	st.Trial = true
	w.want(model.Refused, st)
	e.equal("status", e.queue(workQueue).Status, broker.QueueActive)
	e.equal("dead letters", len(e.dead(workQueue)), 0)
	u = w.one("m")
	e.equal("counts", []int{u.Messages[0].DeliveryCount, u.Messages[0].PoisonCount}, "[1 0]")
	w.commit(u)
}

func stepByToken(e *env) {
	js := e.jobs(func(q *broker.QueueSettings) { q.MaxDelivery, q.Retry.Initial = 1, 0 })
	js.start("a", 0)
	for attempts := range 3 {
		step := e.token.take(jobQueue, 1, "a")[0]
		e.equal("failed attempts", step.Unit.Messages[0].DeliveryCount, attempts)
		e.token.settle(jobQueue, step.Token, trial(step.Unit), model.RolledBack)
	}
	page := model.JournalCommit{Page: []byte("page"), Pages: 1, Digest: "v1", Wake: time.UnixMilli(1)}
	write := model.Effect{Kind: model.EffectJournal, Journal: &page}
	step := e.token.take(jobQueue, 1, "a")[0]
	_, err := e.h.Broker.Settle(e.ctx, jobQueue, step.Token, commit(nil, write))
	e.wantErr("a journal without its unit", err, broker.ErrInvalid)
	e.token.settle(jobQueue, step.Token, commit(step.Unit, write), model.Committed)
	page.Pages, page.Outcome = 2, broker.JobCompleted
	w := e.open(jobQueue, 1)
	w.commit(w.one(""), write)
	js.is("a", broker.JobCompleted)
	js.empty()
}
