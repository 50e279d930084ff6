package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// bystander is a plain queue that only the fault outage uses.
const bystander = "bystander"

// outage restarts Redis while PostgreSQL is down, and checks what stops and what goes on.
func (w *world) outage(f fault) {
	held := slices.DeleteFunc(w.all(anyJobQueue), func(q *entity) bool { return !q.database || q.consumer != handler })
	if w.has["tasks"] { // their workers have no database
		held = slices.DeleteFunc(held, func(q *entity) bool { return q.is(workflowQueue) })
	}
	w.insist("wait for a host to register the database", func() error {
		holds, err := w.broker.Fences().Holds(w.ctx)
		for _, q := range held {
			if len(holds) == 0 || !slices.Contains(holds[0].Queues, q.name) {
				return errors.Join(err, errors.New("it does not hold "+q.name))
			}
		}
		return err
	})
	w.postgres.Kill(w.t)
	defer w.postgres.Restart(w.t)
	w.killRedis(f)
	w.insist("use a queue that needs no database during its outage", w.useBystander)
	for _, q := range held {
		briefly, cancel := context.WithTimeout(w.ctx, 500*time.Millisecond)
		if _, err := w.broker.Job(briefly, q.name, "any", ""); errors.Is(err, broker.ErrUnknownJob) {
			w.reportFault(q, "a call was answered although Redis has restarted, and the database has not swept since")
		}
		cancel()
	}
	w.sleep(millis(f.millis))
}

func (w *world) useBystander() error {
	if _, err := w.broker.Send(w.ctx, bystander, broker.Outgoing{}); err != nil {
		return err
	}
	for received := 0; ; received++ { // a failed try may have left a message
		got, err := w.broker.Receive(w.ctx, bystander, model.ReceiveOptions{Max: 1})
		switch {
		case err != nil || len(got) == 0 && received > 0:
			return err
		case len(got) == 0:
			return errors.New("it delivers nothing")
		}
		if _, err := w.broker.Settle(w.ctx, bystander, got[0].Token, model.Settlement{Verdict: model.VerdictCommit}); err != nil {
			return err
		}
	}
}
