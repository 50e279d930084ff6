package journal

import (
	"fmt"
	"strconv"
	"strings"
)

// Position is the state of a workflow that changes without an entry, so that waiting and repeating requests do not fill the journal.
type Position struct {
	Stamp     uint64 // the random id of the journal's last page
	Sent      int    // children up to this command have got the current round of requests
	HoldUntil int64  // no request to a child is sent before this time, because a queue has rejected one
	RepeatAt  int64  // when the requests to open children are next repeated
	Behind    bool   // the function has not been fed all outcomes

	// TrialMark says how a canary's trial has counted the job, or is "".
	TrialMark string
	// Flushes names the dialogs whose services this commit asks to report when they have handled all sends, or is "".
	Flushes string
}

// StoredPosition is all that model.JournalCommit.Position holds before its Trace. The text has the five numbers of Position, and then parts that
// begin with a capital letter. A dot follows each.
type StoredPosition struct {
	Position

	// AttemptLimit is the next step's own limit, or 0. It is here because a crash is reported without the journal.
	AttemptLimit int64
	// stepsCountAlone exempts the running delivery from the queue's limits.
	stepsCountAlone bool

	retries Retries
	worker  WorkerState
}

// The letters of the parts, in their stored order. job/flow.lua reads E, F, I, L, S, R and T. K is taken: releases up to 0.10 have stored it.
const (
	partClaimsBehind    = 'N' // up to release 0.10: the stored Behind is untrue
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
	partTrialMark       = 'V'
	partFlushes         = 'F'
	partTrace           = 'T'
)

// asideFormat is the value of partAside: a slot, its step, and the end of that step's backoff.
const asideFormat = "%dx%dx%d"

// Encode returns the position of a commit of j.
func (p *Position) Encode(j *Journal) string {
	stored := StoredPosition{
		Position: *p, stepsCountAlone: j.stepsCountAlone(),
		retries: j.Retries, worker: j.Worker,
	}
	if n := j.NextStep(); n != 0 {
		stored.AttemptLimit = int64(j.Command(n).AttemptLimit())
	}
	return stored.text()
}

func (p *StoredPosition) text() string {
	var behind uint64
	if p.Behind {
		behind = 1
	}
	b := make([]byte, 0, 48)
	for _, n := range [...]uint64{p.Stamp, uint64(p.Sent), uint64(p.HoldUntil), uint64(p.RepeatAt), behind} {
		b = append(strconv.AppendUint(b, n, 36), '.')
	}
	addIf := func(isSet bool, letter byte, value int64) {
		if isSet {
			b = append(strconv.AppendInt(append(b, letter), value, 10), '.')
		}
	}
	r, w := &p.retries, &p.worker
	addIf(p.AttemptLimit != 0, partAttemptLimit, p.AttemptLimit)
	addIf(p.stepsCountAlone, partStepsCountAlone, int64(w.DeliveryCount))
	for slot, paused := range r.aside {
		if paused.step != 0 {
			b = fmt.Appendf(append(b, partAside), asideFormat+".", slot, paused.step, paused.until)
		}
	}
	addIf(r.Interruptible, partInterruptAt, r.InterruptAt)
	addIf(r.current != 0, partCurrentStep, int64(r.current))
	addIf(r.Stored != 0, partStoredSlot, int64(r.Stored))
	addIf(r.resumed != 0, partResumedSlot, int64(r.resumed))
	for _, step := range w.Running {
		addIf(true, partRunningStep, int64(step))
	}
	addIf(len(w.Running) > 0 && w.DeliveryCount > 0, partDeliveryCount, int64(w.DeliveryCount))
	addIf(w.MismatchSince != 0, partMismatchSince, w.MismatchSince)
	if p.TrialMark != "" {
		b = append(append(append(b, partTrialMark), p.TrialMark...), '.')
	}
	if p.Flushes != "" {
		b = append(append(append(b, partFlushes), p.Flushes...), '.')
	}
	return string(b)
}

// ParsePosition takes a damaged number for 0. That is safe, because a damaged stamp matches no page.
func ParsePosition(text string) (p StoredPosition) {
	text, _ = CutTrace(text)
	var n [5]uint64
	for i := range n {
		var digits string
		digits, text, _ = strings.Cut(text, ".")
		n[i], _ = strconv.ParseUint(digits, 36, 64)
	}
	p.Stamp, p.Sent, p.HoldUntil, p.RepeatAt, p.Behind = n[0], int(n[1]), int64(n[2]), int64(n[3]), n[4] == 1
	for part := range strings.SplitSeq(text, ".") {
		if part != "" {
			p.readPart(part[0], part[1:])
		}
	}
	return p
}

func (p *StoredPosition) readPart(letter byte, value string) {
	number, _ := strconv.ParseInt(value, 10, 64)
	switch letter {
	case partClaimsBehind:
		p.Behind = false
	case partAttemptLimit:
		p.AttemptLimit = number
	case partStepsCountAlone:
		p.stepsCountAlone = true
	case partAside:
		var slot uint
		var paused pausedStep
		if _, err := fmt.Sscanf(value, asideFormat, &slot, &paused.step, &paused.until); err == nil && slot < retrySlots {
			p.retries.aside[slot] = paused
		}
	case partInterruptAt:
		p.retries.Interruptible, p.retries.InterruptAt = true, number
	case partCurrentStep:
		p.retries.current = int(number)
	case partStoredSlot:
		p.retries.Stored = int(number)
	case partResumedSlot:
		p.retries.resumed = int(number)
	case partRunningStep:
		p.worker.Running = append(p.worker.Running, int(number))
	case partDeliveryCount:
		p.worker.DeliveryCount = int(number)
	case partMismatchSince:
		p.worker.MismatchSince = number
	case partTrialMark:
		p.TrialMark = value
	}
}

// Trace is where the spans of a workflow go. It is the last part of the position, so that each delivery has it before
// it runs. Package tracing writes it, and the engine carries it over.
type Trace struct {
	Parent string // the traceparent of the span that the deliveries are children of
	Signal string // that of a signal to which the next step links, or ""
	Spans  int    // about how many the trace has
}

// CutTrace splits a position before its Trace.
func CutTrace(position string) (rest, trace string) {
	if i := strings.Index(position, "."+string(partTrace)); i >= 0 {
		return position[:i+1], position[i+1:]
	}
	return position, ""
}

// TraceIn returns the Trace of a position, which is zero without one.
func TraceIn(position string) Trace {
	_, part := CutTrace(position)
	var fields [3]string
	copy(fields[:], strings.Split(strings.ReplaceAll(strings.Trim(part, string(partTrace)+"."), "x", "-"), "y"))
	spans, _ := strconv.Atoi(fields[2])
	return Trace{Parent: fields[0], Signal: fields[1], Spans: spans}
}

// Into returns position with t in place of its Trace.
func (t Trace) Into(position string) string {
	rest, _ := CutTrace(position)
	return rest + string(partTrace) + strings.ReplaceAll(t.Parent+"y"+t.Signal, "-", "x") + "y" + strconv.Itoa(t.Spans) + "."
}
