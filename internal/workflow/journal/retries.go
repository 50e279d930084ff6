package journal

import "slices"

// Retries lets a workflow go on while a step is in backoff. Such a step is set aside in a slot, under which the broker keeps its failed attempts
// (job/stepbackoff.lua). It is part of the position.
type Retries struct {
	aside   [retrySlots]pausedStep
	current int // the step to run, unless that is simply the first

	Interruptible bool  // a signal or a child's outcome ends the backoff of the next step early
	InterruptAt   int64 // when a deadline or another step also ends that backoff, or 0

	Stored, resumed int // the slots, from 1, that the commit fills and empties; 0 for none
}

// retrySlots bounds the job's record. When they are full, the next failing step keeps the job for its backoff.
const retrySlots = 8

type pausedStep struct {
	step  int
	until int64
}

// HasAside reports whether a step is set aside for its backoff.
func (r *Retries) HasAside() bool { return r.aside != [retrySlots]pausedStep{} }

// slotOf returns the index of a step, or -1. Step 0 finds a free slot.
func (r *Retries) slotOf(step int) int {
	return slices.IndexFunc(r.aside[:], func(p pausedStep) bool { return p.step == step })
}

// SetAside puts a step whose backoff lasts until that time into a free slot, and reports whether there was one.
func (r *Retries) SetAside(step int, until int64) bool {
	slot := r.slotOf(0)
	if slot >= 0 {
		r.aside[slot], r.Stored = pausedStep{step, until}, slot+1
	}
	return slot >= 0
}

// nextRetry returns the slot whose backoff ends first and that time, which is 0 if no step is set aside.
func (r *Retries) nextRetry() (slot int, at int64) {
	for i, p := range r.aside {
		if first := Earlier(at, p.until); first != at {
			slot, at = i, first
		}
	}
	return slot, at
}

// untriedStep returns the first step that need not wait for one that is set aside, nor for the step failing, or 0. The steps of one round keep
// their order, and so do those of dialogs.
func (j *Journal) untriedStep(failing int) int {
	blockedRound, isDialogBlocked := -1, false
	for _, n := range j.Steps {
		switch round := j.Commands[n-1].round; {
		case round == blockedRound:
		case n == failing || j.Retries.slotOf(n) >= 0:
			blockedRound = round
		case isDialogBlocked && j.Command(n).IsDialog():
		default:
			return n
		}
		isDialogBlocked = isDialogBlocked || j.Command(n).IsDialog()
		if blockedRound == j.round {
			break
		}
	}
	return 0
}

// ChooseStep decides which step the next delivery runs, if any. wake is when the workflow has other work, and the result when that delivery is due.
func (j *Journal) ChooseStep(now, wake int64) int64 {
	r := &j.Retries
	if *r = (Retries{aside: r.aside, Stored: r.Stored}); j.End != 0 {
		*r = Retries{}
	}
	if r.HasAside() {
		r.current = j.untriedStep(0)
		if slot, at := r.nextRetry(); r.current == 0 && at <= now {
			r.current, r.resumed, r.aside[slot] = r.aside[slot].step, slot+1, pausedStep{}
		}
		_, at := r.nextRetry()
		wake = Earlier(wake, at)
	}
	step := j.NextStep()
	if step == 0 {
		return wake
	}
	if j.End == 0 && r.slotOf(0) >= 0 {
		if r.InterruptAt = wake; j.untriedStep(step) != 0 {
			r.InterruptAt = AtOnce
		}
		r.Interruptible = r.InterruptAt != 0 || len(j.Waits)+len(j.Children) > 0
	}
	return AtOnce
}

// ReadRetries takes from a position what later deliveries need of its retries and its worker, as far as that names open commands.
func (j *Journal) ReadRetries(p StoredPosition) {
	r := p.retries
	r.Stored, r.resumed = 0, 0 // these were requests to the broker, which has carried them out
	for slot, paused := range r.aside {
		if !slices.Contains(j.Steps, paused.step) {
			r.aside[slot] = pausedStep{}
		}
	}
	if !slices.Contains(j.Steps, r.current) {
		r.current = 0
	}
	isClosed := func(n int) bool { return n < 1 || n > len(j.Commands) || j.Commands[n-1].outcome != 0 }
	p.worker.Running = slices.DeleteFunc(slices.Clone(p.worker.Running), isClosed)
	j.Retries, j.Worker = r, p.worker
}
