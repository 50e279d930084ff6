package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/test/swarm/internal/program"
)

// verb is what an event did.
type verb string

const (
	sendMessage verb = "send"
	insertRow   verb = "insert"
	signalJob   verb = "signal"
	cancelJob   verb = "cancel"
	forceCancel verb = "force-cancel"
	retryJob    verb = "retry"
	rerunJob    verb = "rerun"
	setTimer    verb = "set the timer of"
	lateSignal  verb = "discard the late signal"
	received    verb = "receive"             // with a lock token
	abandoned   verb = "abandon"             // the same
	heldLate    verb = "outstay the lock of" // the same
	sawEmpty    verb = "saw no work in"
	sawFreeID   verb = "saw no unfinished job with the id"
	sawFault    verb = "saw a violation in" // which its detail describes
	enableQueue verb = "make active"
	injected    verb = "inject"
	sawEnd      verb = "saw the end of"
	sawRun      verb = "saw a run of"
	completed   verb = "complete" // by an external consumer
	resubmitted verb = "resubmit" // its subject begins with the quoted message id
	reordered   verb = "resubmit out of order"
	discarded   verb = "discard the undeliverable reply of"
	purgeQueue  verb = "purge"
	deleteQueue verb = "delete"
	lostWrites  verb = "lose the writes of" // from the snapshot until Redis was killed
)

// answer is what a caller was told.
type answer string

const (
	accepted answer = "accepted"
	rejected answer = "rejected"
	unknown  answer = "unknown"
)

// event is one call of a client or of the operator, or a fault.
type event struct {
	verb       verb
	subject    string // a program, a signal's value, an attempt or a queue
	begin, end time.Time
	answer     answer
	detail     string
	job        *broker.Job   // of sawEnd; the old job of rerunJob
	mark       *program.Mark // of completed; the counts of a delivery under a lock token
	lasts      bool          // no loss of writes can take it back
}

// history is safe for concurrent use.
type history struct {
	mu     sync.Mutex // guards events
	events []event

	confirmed []verb // calls that succeed only once a replica has them
	usedExcuses
}

// add ends e now.
func (h *history) add(e event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	e.end, e.answer = time.Now(), cmp.Or(e.answer, accepted)
	e.lasts = e.lasts || e.answer == accepted && slices.Contains(h.confirmed, e.verb)
	h.events = append(h.events, e)
}

// find returns the events of that kind, in the order of their ends.
func (h *history) find(v verb, subject string) (found []event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.events {
		if e.verb == v && e.subject == subject {
			found = append(found, e)
		}
	}
	return found
}

// every returns the events of that kind, whatever their subject.
func (h *history) every(v verb) (found []event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.events {
		if e.verb == v {
			found = append(found, e)
		}
	}
	return found
}

// certainty says whether something has happened, and has lasted.
type certainty int

const (
	never certainty = iota
	maybe
	surely
)

// lostBetween reports whether Redis lost writes of that time. A zero end is the end of the run.
func (h *history) lostBetween(begin, end time.Time) bool {
	overlaps := func(loss event) bool { return (end.IsZero() || end.After(loss.begin)) && begin.Before(loss.end) }
	return slices.ContainsFunc(h.every(lostWrites), overlaps)
}

func (h *history) overlapsLoss(e *event) bool { return !e.lasts && h.lostBetween(e.begin, e.end) }

// certaintyOf doubts an accepted call only if Redis lost the writes of that time. That is the only loss that the checker excuses.
func (h *history) certaintyOf(e *event) certainty {
	switch {
	case e.answer == rejected:
		return never
	case e.answer == unknown, e.verb != insertRow && h.overlapsLoss(e):
		return maybe
	}
	return surely
}

// happened returns the best certainty of the events of that kind, and the first event that has it.
func (h *history) happened(v verb, subject string) (best certainty, first event) {
	for _, e := range h.find(v, subject) {
		if c := h.certaintyOf(&e); c > best {
			best, first = c, e
		}
	}
	return best, first
}

// doubtOf returns why an event is not sure to have lasted, or nil.
func (h *history) doubtOf(e *event) *excuse {
	if e.answer == unknown {
		return unansweredCall
	}
	return lostCall.onlyIf(e.answer == accepted && h.certaintyOf(e) == maybe)
}

// mayHaveRun is happened for a call that the library repeats by itself. If Redis lost its first try, whose work a receipt restored, it can be rejected.
func (h *history) mayHaveRun(v verb, subject string) (certainty, *excuse) {
	best, first := h.happened(v, subject)
	if best == never && slices.ContainsFunc(h.find(v, subject), func(e event) bool { return h.overlapsLoss(&e) }) {
		return maybe, lostCall
	}
	return best, h.doubtOf(&first)
}

// since reports whether such an event may have happened after t.
func (h *history) since(t time.Time, v verb, subject string) bool {
	return slices.ContainsFunc(h.find(v, subject), func(e event) bool { return e.answer != rejected && e.end.After(t) })
}

func clock(t time.Time) string { return t.UTC().Format("15:04:05.000") }

func (h *history) print(out io.Writer) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, e := range h.events {
		_, _ = fmt.Fprintf(out, "%s to %s %s %s: %s %s\n", clock(e.begin), clock(e.end), e.verb, e.subject, e.answer, e.detail)
	}
}
