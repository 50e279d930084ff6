package workflow

import (
	"fmt"
	"strconv"
	"strings"
)

// position is the state of a workflow that changes without an entry, so that waiting and repeating requests do not fill the journal.
type position struct {
	stamp     uint64 // of the last page
	sent      int    // children up to this command have got the current round of requests
	holdUntil int64  // no request is sent before, because a queue has rejected one
	repeatAt  int64  // when the next round begins
	behind    bool   // the function has not been fed all outcomes
}

// storedPosition is all that broker.JournalCommit.Position holds before its Trace. The text has the five numbers of position, and then
// parts that begin with a capital letter. A dot follows each. Older hosts drop the parts that they do not know.
type storedPosition struct {
	position

	// claimsBehind stores the position as behind although it is not. That makes a host of release cf3bcd95 run the function, which
	// postpones the job, before it would start a child without its options.
	claimsBehind bool
	// attemptLimit is the next step's own limit, or 0. It is here because a crash is reported without the journal.
	attemptLimit int64
	// stepsCountAlone exempts the running delivery from the queue's limits.
	stepsCountAlone bool

	retries retries
	worker  workerState
}

// The letters of the parts, in their stored order. job/flow.lua reads E, I, S, R and T.
const (
	partClaimsBehind    = 'N'
	partAttemptLimit    = 'L'
	partStepsCountAlone = 'E'
	partAside           = 'A'
	partInterruptAt     = 'I'
	partCurrentStep     = 'C'
	partStoredSlot      = 'S'
	partResumedSlot     = 'R'
	partRunningStep     = 'X'
	partDeliveryCount   = 'D'
	partMismatchSince   = 'M'
	partTrace           = 'T'
)

// asideFormat is the value of partAside: a slot, its step, and the end of that step's backoff.
const asideFormat = "%dx%dx%d"

// encode returns the position of a commit of j.
func (p *position) encode(j *Journal) string {
	stored := storedPosition{
		position: *p, claimsBehind: !p.behind && len(j.childOptions) > 0, stepsCountAlone: j.stepsCountAlone(),
		retries: j.retries, worker: j.worker,
	}
	if n := j.nextStep(); n != 0 {
		stored.attemptLimit = int64(j.command(n).attemptLimit())
	}
	return stored.text()
}

func (p *storedPosition) text() string {
	var behind uint64
	if p.behind || p.claimsBehind {
		behind = 1
	}
	b := make([]byte, 0, 48)
	for _, n := range [...]uint64{p.stamp, uint64(p.sent), uint64(p.holdUntil), uint64(p.repeatAt), behind} {
		b = append(strconv.AppendUint(b, n, 36), '.')
	}
	addIf := func(isSet bool, letter byte, value int64) {
		if isSet {
			b = append(strconv.AppendInt(append(b, letter), value, 10), '.')
		}
	}
	r, w := &p.retries, &p.worker
	if p.claimsBehind {
		b = append(b, partClaimsBehind, '.')
	}
	addIf(p.attemptLimit != 0, partAttemptLimit, p.attemptLimit)
	addIf(p.stepsCountAlone, partStepsCountAlone, int64(w.deliveryCount))
	for slot, paused := range r.aside {
		if paused.step != 0 {
			b = fmt.Appendf(append(b, partAside), asideFormat+".", slot, paused.step, paused.until)
		}
	}
	addIf(r.interruptible, partInterruptAt, r.interruptAt)
	addIf(r.current != 0, partCurrentStep, int64(r.current))
	addIf(r.stored != 0, partStoredSlot, int64(r.stored))
	addIf(r.resumed != 0, partResumedSlot, int64(r.resumed))
	for _, step := range w.running {
		addIf(true, partRunningStep, int64(step))
	}
	addIf(len(w.running) > 0 && w.deliveryCount > 0, partDeliveryCount, int64(w.deliveryCount))
	addIf(w.mismatchSince != 0, partMismatchSince, w.mismatchSince)
	return string(b)
}

// parsePosition takes a damaged number for 0. That is safe, because a damaged stamp matches no page.
func parsePosition(text string) (p storedPosition) {
	text, _ = cutTrace(text)
	var n [5]uint64
	for i := range n {
		var digits string
		digits, text, _ = strings.Cut(text, ".")
		n[i], _ = strconv.ParseUint(digits, 36, 64)
	}
	for part := range strings.SplitSeq(text, ".") {
		if part != "" {
			p.readPart(part[0], part[1:])
		}
	}
	p.position = position{stamp: n[0], sent: int(n[1]), holdUntil: int64(n[2]), repeatAt: int64(n[3]), behind: n[4] == 1 && !p.claimsBehind}
	return p
}

func (p *storedPosition) readPart(letter byte, value string) {
	number, _ := strconv.ParseInt(value, 10, 64)
	switch letter {
	case partClaimsBehind:
		p.claimsBehind = true
	case partAttemptLimit:
		p.attemptLimit = number
	case partStepsCountAlone:
		p.stepsCountAlone = true
	case partAside:
		var slot uint
		var paused pausedStep
		if _, err := fmt.Sscanf(value, asideFormat, &slot, &paused.step, &paused.until); err == nil && slot < retrySlots {
			p.retries.aside[slot] = paused
		}
	case partInterruptAt:
		p.retries.interruptible, p.retries.interruptAt = true, number
	case partCurrentStep:
		p.retries.current = int(number)
	case partStoredSlot:
		p.retries.stored = int(number)
	case partResumedSlot:
		p.retries.resumed = int(number)
	case partRunningStep:
		p.worker.running = append(p.worker.running, int(number))
	case partDeliveryCount:
		p.worker.deliveryCount = int(number)
	case partMismatchSince:
		p.worker.mismatchSince = number
	}
}

// Trace is where the spans of a workflow go. It is the last part of the position, so that each delivery has it before
// it runs. Package tracing writes it, and the engine carries it over.
type Trace struct {
	Parent string // the traceparent of the span that the deliveries are children of
	Signal string // that of a signal to which the next step links, or ""
	Spans  int    // about how many the trace has
}

// cutTrace splits a position before its Trace.
func cutTrace(position string) (rest, trace string) {
	if i := strings.Index(position, "."+string(partTrace)); i >= 0 {
		return position[:i+1], position[i+1:]
	}
	return position, ""
}

// TraceIn returns the Trace of a position, which is zero without one.
func TraceIn(position string) Trace {
	_, part := cutTrace(position)
	var fields [3]string
	copy(fields[:], strings.Split(strings.ReplaceAll(strings.Trim(part, string(partTrace)+"."), "x", "-"), "y"))
	spans, _ := strconv.Atoi(fields[2])
	return Trace{Parent: fields[0], Signal: fields[1], Spans: spans}
}

// Into returns position with t in place of its Trace.
func (t Trace) Into(position string) string {
	rest, _ := cutTrace(position)
	return rest + string(partTrace) + strings.ReplaceAll(t.Parent+"y"+t.Signal, "-", "x") + "y" + strconv.Itoa(t.Spans) + "."
}
