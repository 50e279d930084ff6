package main

import (
	"cmp"
	"slices"
	"time"
)

// wasGoneBy reports whether the task's queue was seen without work between the task's arrival and that time.
func (c *checker) wasGoneBy(t task, at time.Time) bool {
	if t.arrived.IsZero() || c.lostBetween(t.since, time.Time{}) { // a loss can bring work back
		return false
	}
	return slices.ContainsFunc(c.find(sawEmpty, t.queue.name), func(seen event) bool { return seen.begin.After(t.arrived) && seen.end.Before(at) })
}

// mayHaveMet reports whether such a call of the operator came while the task was in its queue. ended is when it had left, or zero.
func (c *checker) mayHaveMet(t task, v verb, subject string, ended time.Time) bool {
	return slices.ContainsFunc(c.find(v, subject), func(e event) bool {
		isTooLate := !ended.IsZero() && ended.Before(e.begin) || c.wasGoneBy(t, e.begin)
		return e.answer != rejected && e.end.After(t.since) && !isTooLate
	})
}

// deletion excuses the task and the sends that were still on their way from its queue, which can be after its end.
func (c *checker) deletion(t task) *excuse {
	return deletedQueue.onlyIf(c.mayHaveMet(t, deleteQueue, t.queue.name, time.Time{}))
}

// mayBeAbsentBetween reports whether a queue was deleted before until, which may be zero, and not known to exist again at since.
func (h *history) mayBeAbsentBetween(queue string, since, until time.Time) bool {
	return slices.ContainsFunc(h.find(deleteQueue, queue), func(deleted event) bool {
		isRecreated := slices.ContainsFunc(h.every("apply"), func(e event) bool {
			return e.answer == accepted && e.begin.After(deleted.end) && e.end.Before(since)
		})
		isTooLate := !until.IsZero() && until.Before(deleted.begin)
		return deleted.answer != rejected && !isRecreated && !isTooLate
	})
}

// removal excuses a task that an operator may have removed without running any code.
func (c *checker) removal(t task) *excuse {
	return cmp.Or(
		c.deletion(t),
		purgedQueue.onlyIf(c.mayHaveMet(t, purgeQueue, t.queue.name, t.ended)),
		forcedCancel.onlyIf(c.mayHaveMet(t, forceCancel, t.ID, t.ended)),
	)
}

// vanishing excuses a task that an operator or a setting may have removed.
func (c *checker) vanishing(t task) *excuse {
	return cmp.Or(forwardedLetter.onlyIf(c.evidence.morgue[t.ID]), c.removal(t), c.expiry(t))
}

// expiry excuses a message unless it was gone before its time to live had passed. A session can expire with its first message.
func (c *checker) expiry(t task) *excuse {
	earliest := t.since.Add(t.queue.timeToLive() - roundingMicros*time.Microsecond)
	mayHaveExpired := t.queue.initial["expire_whole_sessions"] != nil || !c.wasGoneBy(t, earliest)
	return expiredMessage.onlyIf(t.queue.drops && mayHaveExpired)
}

// timeToLive is 0 without one.
func (e *entity) timeToLive() time.Duration {
	text, _ := e.initial["default_message_time_to_live"].(string)
	ttl, _ := time.ParseDuration(text)
	return ttl
}
