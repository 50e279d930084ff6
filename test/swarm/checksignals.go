package main

import (
	"slices"
	"time"

	"parley/test/swarm/internal/program"
)

// checkSignal checks that a wait heard a signal once, and passed over none that was confirmed earlier.
func (w *trace) checkSignal(index int, outcome program.Outcome) {
	name, due := w.Calls[index].Name, outcome.Deadline*1000-roundingMicros
	if !outcome.Failed {
		sent, _ := w.mayHaveRun(signalJob, outcome.Value)
		isIt := func(r request) bool { return r.value == outcome.Value && r.name == name }
		if sent == never || w.heard[outcome.Value] || !slices.ContainsFunc(w.signals, isIt) {
			w.fail(3, "call %d of %s heard the signal %q, which was not sent to it, or was heard before", index, w.ID, outcome.Value)
			return
		}
		w.heard[outcome.Value], due = true, w.find(signalJob, outcome.Value)[0].begin.UnixMicro()
	}
	isEarly := func(step *program.Mark) bool { return step.Call > index && step.At < due }
	if outcome.Failed && slices.ContainsFunc(w.marksOf(program.Step), isEarly) {
		w.fail(3, "call %d of %s timed out before %s", index, w.ID, clock(time.UnixMilli(outcome.Deadline)))
	}
	for _, r := range w.signals {
		stored, e := w.happened(signalJob, r.value)
		isPassedOver := r.name == name && e.answer == accepted && e.end.UnixMicro() < due && !w.heard[r.value] && !w.sharesSignals
		if isPassedOver && !w.excused(lostCall.onlyIf(stored == maybe), r.value) {
			w.fail(3, "call %d of %s returned %+v, although the signal %q was accepted at %s", index, w.ID, outcome, r.value, clock(e.end))
		}
	}
}

// checkListener checks the fate of each signal of a listener. The marks of one that was cancelled do not tell which it had heard.
func (c *checker) checkListener(l *listener) {
	m := l.messages[0]
	hasCompleted := len(c.sightings[actionKey{program: m.ID, call: len(m.Calls) - 1}]) > 0
	started, send := c.sent(l.client, m.ID)
	t := task{Program: m.Program, queue: l.queue, jobID: l.name, since: send.begin}
	t.ended = c.finishOf(t)
	for i, r := range l.signals {
		if !hasCompleted && (started != surely || r.name != ignoredSignal) {
			continue
		}
		sent, call := c.happened(signalJob, r.value)
		carries := func(carrier *client) bool {
			_, action := lastAction(carrier.messages[0].Program)
			return action.Request.Value == r.value && len(c.sightings[actionKey{program: carrier.messages[0].ID}]) > 0
		}
		if i == 0 && l.startSignal != nil {
			sent = started
		} else if slices.ContainsFunc(l.carriers, carries) {
			sent = surely
		}
		if call.begin.Before(t.since) {
			t.since = call.begin
		}
		c.checkSignalFate(t, r.value, sent, evictedJob.onlyIf(r.name == ignoredSignal && c.stillWaits(l.queue, r.value, sent)))
	}
}

// stillWaits matches a signal that has no fate yet with one of those that its queue still stores. An unread signal waits there for the next job
// with the id if its own was evicted before it came back.
func (c *checker) stillWaits(q *entity, value string, sent certainty) bool {
	hasFate := c.heard[value] || len(c.find(lateSignal, value)) > 0
	if sent != surely || hasFate || !q.evicts || c.stranded[q.name] >= c.early[q.name] {
		return false
	}
	c.stranded[q.name]++
	return true
}

// checkSignalFate checks that a signal from a handler, a webhook or a start was heard or became a dead letter, and only one of them.
func (c *checker) checkSignalFate(t task, value string, sent certainty, mayVanish *excuse) {
	letters := 0
	for _, e := range c.find(lateSignal, value) {
		if e.answer == accepted {
			letters++
		}
	}
	fates := letters
	if c.heard[value] {
		fates++
	}
	switch {
	case fates > 1:
		c.fail(3, "the signal %q to %s came more than once: heard %t, and %d dead letters", value, t.ID, c.heard[value], letters)
	case fates == 0 && sent == surely && len(c.find(lateSignal, value)) == 0 && !c.excused(mayVanish, value):
		c.fail(3, "the signal %q to %s was accepted, but was not heard and left no dead letter", value, t.ID)
	}
}
