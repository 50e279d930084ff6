package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// The broker's clock is far from this process's in these tests, so none passes if a wait mixes the two.

// waited checks the queue waits of a unit's messages in whole hours, which leaves room for the test's own time. It returns the unit.
func (e *env) waited(u *model.Unit, hours ...int) *model.Unit {
	e.t.Helper()
	var got []int
	for i := range u.Messages {
		wait, isKnown := u.Messages[i].WaitUntil(time.Now())
		if got = append(got, int(wait/time.Hour)); !isKnown {
			got[i] = noWait
		}
		properties := fmt.Sprint(u.Messages[i].Properties)
		e.equal("a mark is among "+properties, contains(properties, "parley.due") || contains(properties, "parley.resumed"), false)
	}
	e.equal(fmt.Sprint("hours that ", unitNames(u), " waited"), got, hours)
	return u
}

// deliverAfter lets time pass, and then delivers a message to a new reader, checks its wait and settles it.
func (e *env) deliverAfter(pass time.Duration, id string, hours int, settlement func(*model.Unit) model.Settlement) {
	e.t.Helper()
	e.advance(pass)
	w := e.open(plainQueue, 1)
	w.settle(settlement(e.waited(w.one(id), hours)))
	w.close()
}

func committed(u *model.Unit) model.Settlement  { return commit(u) }
func backingOff(u *model.Unit) model.Settlement { return pause(u, 10*time.Hour) }

func queueWaitOfABacklog(e *env) {
	e.send(plainQueue, "a", "b")
	e.deliverAfter(time.Hour, "a", 1, committed)
	e.deliverAfter(time.Hour, "b", 2, release) // the last, since others may overtake a released message
	e.deliverAfter(time.Hour, "b", 3, committed)

	e.sendSession(plainQueue, "s", "c")
	e.advance(time.Hour)
	e.sendSession(plainQueue, "s", "d")
	e.advance(time.Hour)
	w := e.open(plainQueue, 1)
	batch, err := w.turn(model.TurnRequest{Free: []int{0}, Empty: 1, Top: 2})
	e.wantErr("a batch", err, nil)
	w.commit(e.waited(batch.Units[0], 2, 1))
	w.close()

	e.alter(plainQueue, func(q *broker.QueueSettings) {
		q.RateLimit = broker.RateLimit{Rate: broker.Rate{Count: 1, Per: time.Hour}, Burst: 1}
	})
	e.send(plainQueue, "e", "f")
	e.deliverAfter(0, "e", 0, committed)
	e.deliverAfter(time.Hour, "f", 1, committed)
}

func queueWaitAfterADelay(e *env) {
	sendLater(e, 5*time.Hour, "punctual")
	e.advance(5 * time.Hour)
	e.deliverAfter(time.Hour, "punctual", 1, committed)

	sendLater(e, 5*time.Hour, "late") // no host runs when it is due
	e.deliverAfter(8*time.Hour, "late", 3, deadLetter)
	e.advance(time.Hour)
	dead := e.open(broker.FormatDeadLetterPath(plainQueue), 1)
	dead.settle(release(e.waited(dead.one("late"), 1)))
	dead.close()
	_, err := e.h.Broker.Resubmit(e.ctx, plainQueue, e.dead(plainQueue)[0].SequenceNumber)
	e.wantErr("resubmit", err, nil)
	e.deliverAfter(2*time.Hour, "late", 2, committed)
	e.audit()
}

func queueWaitOfRetries(e *env) {
	e.send(plainQueue, "a")
	e.deliverAfter(5*time.Hour, "a", 5, func(u *model.Unit) model.Settlement { return pause(u, 0) })
	e.deliverAfter(time.Hour, "a", 1, backingOff)
	e.deliverAfter(12*time.Hour, "a", 2, release)
	e.deliverAfter(time.Hour, "a", 3, committed)
	e.audit()
}

func queueWaitOfASession(e *env) {
	e.sendSession(plainQueue, "s", "a", "b", "c")
	e.deliverAfter(time.Hour, "a", 1, committed)
	e.deliverAfter(time.Hour, "b", 2, backingOff)
	e.deliverAfter(11*time.Hour, "b", 1, committed)
	e.deliverAfter(time.Hour, "c", 2, committed)
	e.sendSession(plainQueue, "s", "d")
	e.deliverAfter(time.Hour, "d", 1, committed)
}

func queueWaitUnderTokens(e *env) {
	ts := e.token
	number := e.send(plainQueue, "a")[0]
	e.advance(2 * time.Hour)
	d := ts.take(plainQueue, 1, "a")[0]
	ts.settle(plainQueue, d.Token, backingOff(e.waited(d.Unit, 2)), model.RolledBack)
	e.h.Advance(13 * time.Hour)
	d = ts.take(plainQueue, 1, "a")[0]
	ts.settle(plainQueue, d.Token, model.Settlement{Unit: e.waited(d.Unit, 3), Verdict: model.VerdictDefer}, model.Deferred)
	recalled, err := e.h.Broker.Receive(e.ctx, plainQueue, model.ReceiveOptions{Numbers: []int64{number}})
	e.wantErr("the deferred message", err, nil)
	e.waited(recalled[0].Unit, noWait)
}

func queueWaitOfAJob(e *env) {
	e.jobs().start("a", 5*time.Hour)
	e.advance(6 * time.Hour)
	w := e.open(jobQueue, 1)
	w.settle(backingOff(e.waited(w.one("a"), 1)))
	w.close()
	e.advance(12 * time.Hour)
	w = e.open(jobQueue, 1)
	w.commit(e.waited(w.one("a"), 2))
}

// More backoffs end than the broker remembers of delivered messages, and in another order than that of their deliveries.
func queueWaitOfManyRetries(e *env) {
	const messages, together = 300, 50
	e.send(plainQueue, numbered("m", messages)...)
	settleAll := func(settlement func(*model.Unit) model.Settlement) {
		w := e.open(plainQueue, 1)
		defer w.close()
		for range messages / together {
			var req model.TurnRequest
			for _, u := range w.window(0, together) {
				req.Settle = append(req.Settle, settlement(u))
			}
			_, err := w.turn(req)
			e.equal("settled", []any{len(req.Settle), err}, []any{together, nil})
		}
	}
	settleAll(func(u *model.Unit) model.Settlement {
		return pause(u, 10*time.Hour-time.Duration(u.Messages[0].SequenceNumber)*time.Second)
	})
	e.advance(12 * time.Hour)
	e.keep()
	settleAll(func(u *model.Unit) model.Settlement { return commit(e.waited(u, 2)) })
}
