package main

import (
	"errors"
	"math/rand/v2"
	"time"

	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// heldAttempt is a delivery that has run, and is not yet settled.
type heldAttempt struct {
	model.TokenSettlement
	mark    program.Mark
	counts  *program.Mark // of its delivery
	program string
}

// consume receives and settles with lock tokens until the run ends.
func (w *world) consume(q *entity) {
	options := model.ReceiveOptions{Max: 2, Top: 1, Wait: time.Second, NextSession: q.initial["requires_session"] != nil}
	if w.has["batch-settle"] {
		options.Max = 6
	}
	lateOnes := 0
	for w.ctx.Err() == nil {
		begin := time.Now()
		deliveries, err := w.broker.Receive(w.ctx, q.name, options)
		if err != nil {
			w.sleep(200 * time.Millisecond)
		}
		var batch []heldAttempt
		for _, d := range deliveries {
			a := w.attemptDelivery(q, d, begin)
			mayBeLate := w.has["late-settle"] && lateOnes < 2 && time.Until(d.LockedUntil) < 3*time.Second
			switch uncounted := w.uncountedExpiries(a); {
			case uncounted > mostUncounted:
				w.reportFault(q, "%d locks of %s have expired, and none counted as an attempt", uncounted, a.program)
			case uncounted > 0, mayBeLate && rand.N(8) == 0:
				lateOnes++
				w.history.add(event{verb: heldLate, subject: a.program, begin: begin, mark: a.counts})
				w.spawn(&w.background, func() { w.settleLate(q, a, begin, d.LockedUntil) })
			case w.has["batch-settle"]:
				batch = append(batch, a)
			default:
				result, err := w.broker.Settle(w.ctx, q.name, a.Token, a.Settlement)
				w.recordSettlement(a, begin, errors.Join(err, result.Err))
			}
		}
		if len(batch) > 0 {
			w.settleBatch(q, batch, begin)
		}
	}
}

func (w *world) attemptDelivery(q *entity, d model.Delivery, begin time.Time) heldAttempt {
	m := &d.Unit.Messages[0]
	id := w.programIn(m.Body).ID
	counts := &program.Mark{Run: m.Properties[model.PropertyPlanned], Failures: m.DeliveryCount, Resubmits: m.ResubmitCount}
	w.history.add(event{verb: received, subject: id, begin: begin, mark: counts, detail: string(program.Encode(counts))})
	mark, failure := w.attemptExternally(m.Body)
	if w.has["output"] && m.IsJob() {
		mark.Wrote = w.appendExternally(q, d.Token, mark.Attempt+program.Succeeded)
	}
	s := model.Settlement{Verdict: model.VerdictCommit}
	if rand.N(2) == 0 { // a settlement over HTTP has only the token
		s.Unit = d.Unit
	}
	switch {
	case failure == program.ErrFailed:
		s.Verdict, s.FailReason, s.FailText, s.Pause = model.VerdictRollback, model.ReasonHandlerError, program.Failure(m.DeliveryCount).Error(), -1
	case failure == program.ErrRejected:
		s.Verdict, s.Reason = model.VerdictDeadLetter, rejectedReason
	case m.IsJob():
		s.Effects = []model.Effect{{Kind: model.EffectJobResult, Queue: q.name, Value: program.Encode(mark)}}
	}
	return heldAttempt{model.TokenSettlement{Token: d.Token, Settlement: s}, mark, counts, id}
}

func (w *world) settleBatch(q *entity, batch []heldAttempt, begin time.Time) {
	var settlements []model.TokenSettlement
	for _, a := range batch {
		settlements = append(settlements, a.TokenSettlement)
	}
	results, err := w.broker.SettleMany(w.ctx, q.name, settlements)
	for i, a := range batch {
		if err != nil {
			w.recordSettlement(a, begin, err)
		} else {
			w.recordSettlement(a, begin, results[i].Err)
		}
	}
}

// mostUncounted is how many expired locks in a row Parley may excuse, as it does after a host's failed calls. A slow machine causes those too.
const mostUncounted = 10

// uncountedExpiries returns how many locks of the message have expired since its count of failures last changed.
func (w *world) uncountedExpiries(a heldAttempt) (count int) {
	for _, e := range w.find(heldLate, a.program) {
		if haveSameCounts(e.mark, a.counts) {
			count++
		}
	}
	return count
}

func haveSameCounts(a, b *program.Mark) bool {
	return a.Run == b.Run && a.Resubmits == b.Resubmits && a.Failures == b.Failures
}

// settleLate settles when the lock has expired, and perhaps another consumer holds the message. Redis must reject that.
func (w *world) settleLate(q *entity, a heldAttempt, begin, lockedUntil time.Time) {
	if !w.sleep(time.Until(lockedUntil) + millis(50+rand.N(1000))) {
		return
	}
	result, err := w.broker.Settle(w.ctx, q.name, a.Token, a.Settlement)
	if err == nil && result.Err == nil {
		w.reportFault(q, "a settlement was accepted after its lock had expired at %s", clock(lockedUntil))
	}
}

func (w *world) recordSettlement(a heldAttempt, begin time.Time, err error) {
	switch a.Verdict {
	case model.VerdictCommit:
		w.history.add(event{verb: completed, subject: a.program, begin: begin, answer: answerOf(completed, err), mark: &a.mark, detail: a.mark.Attempt})
	case model.VerdictRollback:
		w.history.add(event{verb: abandoned, subject: a.program, begin: begin, answer: answerOf(abandoned, err), mark: a.counts})
	}
}
