package workflow

import "slices"

// retries lets a workflow go on while a step is in backoff. Such a step is set aside in a slot, under which the broker keeps its failed attempts
// (job/stepbackoff.lua). It is part of the position.
type retries struct {
	aside   [retrySlots]pausedStep
	current int // the step to run, unless that is simply the first

	interruptible bool  // the backoff of the step to run ends early for mail
	interruptAt   int64 // and at this time, unless it is 0

	stored, resumed int // the slots, from 1, that the commit fills and empties
}

// retrySlots bounds the job's record. When they are full, the next failing step keeps the job for its backoff.
const retrySlots = 8

type pausedStep struct {
	step  int
	until int64
}

func (r *retries) hasAside() bool { return r.aside != [retrySlots]pausedStep{} }

// slotOf returns the index of a step, or -1. Step 0 finds a free slot.
func (r *retries) slotOf(step int) int {
	return slices.IndexFunc(r.aside[:], func(p pausedStep) bool { return p.step == step })
}

// nextRetry returns the slot whose backoff ends first and that time, which is 0 if no step is set aside.
func (r *retries) nextRetry() (slot int, at int64) {
	for i, p := range r.aside {
		if first := earlier(at, p.until); first != at {
			slot, at = i, first
		}
	}
	return slot, at
}

// setAsideIfInterrupted reports whether the delivery is for something else than the retry of the step, which then keeps its backoff.
func (d *delivery) setAsideIfInterrupted(step int) bool {
	r := &d.journal.retries
	if d.head.RetryAt.IsZero() || !r.interruptible {
		return false
	}
	deadlinePassed := r.interruptAt != 0 && r.interruptAt <= d.seen
	slot := r.slotOf(0)
	if slot < 0 || (len(d.mail) == 0 && !deadlinePassed) {
		return false
	}
	r.aside[slot], r.stored = pausedStep{step, d.head.RetryAt.UnixMilli()}, slot+1
	return true
}

// untriedStep returns the first step that need not wait for one that is set aside, nor for the step failing, or 0. The steps of one round keep
// their order.
func (j *Journal) untriedStep(failing int) int {
	blockedRound := -1
	for _, n := range j.steps {
		switch round := j.commands[n-1].round; {
		case round == blockedRound:
		case n == failing || j.retries.slotOf(n) >= 0:
			blockedRound = round
		default:
			return n
		}
		if blockedRound == j.round {
			break
		}
	}
	return 0
}

// chooseStep decides which step the next delivery runs, if any. wake is when the workflow has other work, and the result when that delivery is due.
func (j *Journal) chooseStep(now, wake int64) int64 {
	r := &j.retries
	if *r = (retries{aside: r.aside, stored: r.stored}); j.end != 0 {
		*r = retries{}
	}
	if r.hasAside() {
		r.current = j.untriedStep(0)
		if slot, at := r.nextRetry(); r.current == 0 && at <= now {
			r.current, r.resumed, r.aside[slot] = r.aside[slot].step, slot+1, pausedStep{}
		}
		_, at := r.nextRetry()
		wake = earlier(wake, at)
	}
	step := j.nextStep()
	if step == 0 {
		return wake
	}
	if j.end == 0 && r.slotOf(0) >= 0 {
		if r.interruptAt = wake; j.untriedStep(step) != 0 {
			r.interruptAt = atOnce
		}
		r.interruptible = r.interruptAt != 0 || len(j.waits)+len(j.children) > 0
	}
	return atOnce
}

// readRetries takes from a position what later deliveries need of its retries and its worker, as far as that names open commands.
func (j *Journal) readRetries(p storedPosition) {
	r := p.retries
	r.stored, r.resumed = 0, 0 // these were requests to the broker, which has carried them out
	for slot, paused := range r.aside {
		if !slices.Contains(j.steps, paused.step) {
			r.aside[slot] = pausedStep{}
		}
	}
	if !slices.Contains(j.steps, r.current) {
		r.current = 0
	}
	isClosed := func(n int) bool { return n < 1 || n > len(j.commands) || j.commands[n-1].outcome != 0 }
	p.worker.running = slices.DeleteFunc(slices.Clone(p.worker.running), isClosed)
	j.retries, j.worker = r, p.worker
}
