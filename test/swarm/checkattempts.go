package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/test/swarm/internal/program"
)

// deliveryLimits returns the least and the greatest max_delivery_count that a queue has during the run.
func (p *plan) deliveryLimits(q *entity) (least, most int) {
	var limits []int
	for _, value := range p.valuesOf(q, "max_delivery_count") {
		limit, _ := value.(int)
		limits = append(limits, cmp.Or(limit, usualDeliveryLimit))
	}
	if p.messageCanary() == q { // the stable version gets one attempt after a canary's failure, whatever the limit
		return slices.Min(limits), max(slices.Max(limits), 2)
	}
	return slices.Min(limits), slices.Max(limits)
}

// poisonLimit returns after how many rollbacks a queue turns OFF, or 0 if no run has that many.
func (p *plan) poisonLimit(q *entity) int {
	rollbacks, _ := q.initial["poison_message_handling.rollbacks"].(int)
	if q.initial["poison_message_handling.status"] != "on" || rollbacks >= usualDeliveryLimit {
		return 0
	}
	return cmp.Or(rollbacks, 5)
}

// batches reports whether a unit may have several messages. Its failure counts, but triggers no limit.
func (e *entity) batches() bool { return e.plugin["top"] != nil }

// attemptsOf returns the known attempts at all actions of a program.
func (c *checker) attemptsOf(t task) (attempts []*program.Mark) {
	for call := range max(len(t.Calls), 1) {
		attempts = append(attempts, c.attempted[actionKey{t.ID, t.run, call}]...)
	}
	return attempts
}

// checkAttempts checks all attempts at one action, also those that did not commit: they have one key, and none is early or beyond the limit.
func (c *checker) checkAttempts(t task, call int, attempts []*program.Mark) {
	var own program.Call
	if t.Action == nil {
		own = t.Calls[call]
	}
	_, limit := c.deliveryLimits(t.queue)
	limit = cmp.Or(own.Attempts, limit)
	mayChangeKey := cmp.Or(lostCall.onlyIf(t.mayStartAgain), otherBatch.onlyIf(t.mayComeFromOtherBatch),
		sharedStepName.onlyIf(own.Name != "" && c.lostBetween(t.since, time.Time{})))
	firstAfter := map[string]*program.Mark{} // by the signals that the workflow had read, since other signals make it other work
	for _, a := range attempts {
		firstAfter[a.Heard] = cmp.Or(firstAfter[a.Heard], a)
		switch first := firstAfter[a.Heard]; {
		case a.Key != first.Key && !c.excused(mayChangeKey, t.ID):
			c.fail(1, "call %d of %s has the key %s in %s, but %s in %s", call, t.ID, first.Key, describe(first), a.Key, describe(a))
		case a.Failures >= limit && !t.queue.batches():
			c.fail(1, "call %d of %s may have %d attempts, but %s came after %d failures", call, t.ID, limit, describe(a), a.Failures)
		case a.At+roundingMicros < t.notBefore.UnixMicro():
			c.fail(1, "%s was delayed until %s, but has %s", t.ID, clock(t.notBefore), describe(a))
		case t.Action != nil && c.passedPoisonLimit(t.queue, a):
			c.fail(1, "%s of %s came after %d failures, but %q had not turned OFF", describe(a), t.ID, a.Failures, t.queue.name)
		default:
			continue
		}
		return
	}
}

// passedPoisonLimit reports whether an attempt came although its queue should have been OFF. Faults and the operator can reset the count.
func (c *checker) passedPoisonLimit(q *entity, a *program.Mark) bool {
	limit := c.poisonLimit(q)
	if limit > 0 && c.messageCanary() == q { // a canary's failure is no rollback
		limit++
	}
	countsEachFailure := q.initial["poison_message_handling.scope"] != "queue" && !q.batches() && len(c.faults) == 0 && !c.has["move"] && !c.has["reconfigure"]
	wasEnabledBefore := slices.ContainsFunc(c.find(enableQueue, q.name), func(e event) bool { return e.begin.UnixMicro() <= a.At+roundingMicros })
	return limit > 0 && a.Failures >= limit && countsEachFailure && !wasEnabledBefore
}

// checkPoisonEvents checks the count at which each queue turned OFF. It can pass the limit in a batch, with a crash, or among several messages.
func (w *world) checkPoisonEvents() (problems []string, err error) {
	for _, q := range w.all(worker) {
		limit := w.poisonLimit(q)
		if limit == 0 || q.initial["poison_message_handling.scope"] == "queue" || q.batches() || q.consumer == lockToken {
			continue
		}
		err = errors.Join(err, w.broker.Events(w.ctx, broker.EventQuery{Queues: []string{q.name}, Types: []string{"queue_disabled"}}, func(e broker.Event) bool {
			rollbacks, isPoison := e.Fields["rollbacks"].(int64)
			if isCrash := strings.HasPrefix(fmt.Sprint(e.Fields["last_error"]), model.ReasonHostCrash); isPoison && !isCrash && rollbacks != int64(limit) {
				problems = append(problems, fmt.Sprintf("rule 6: %q turned OFF after %d rollbacks, and its limit is %d", q.name, rollbacks, limit))
			}
			return true
		}))
	}
	return problems, err
}

// checkKeysAreUnique checks that no idempotency key passed from one action to another.
func (c *checker) checkKeysAreUnique() {
	owners := map[string]actionKey{}
	for action, attempts := range c.attempted {
		for _, a := range attempts {
			if owner, isTaken := owners[a.Key]; isTaken && owner != action && a.Key != "" {
				c.fail(1, "call %d of %s ran with the key %s, which call %d of %s has too", action.call, action.program, a.Key, owner.call, owner.program)
			}
			owners[a.Key] = action
		}
	}
}

// checkDeliveryCounts checks that each abandon counted. For expired locks, see mostUncounted.
func (c *checker) checkDeliveryCounts(t task) {
	_, limit := c.deliveryLimits(t.queue)
	abandons := c.find(abandoned, t.ID)
	for _, e := range c.find(received, t.ID) {
		if e.mark.Failures >= limit {
			c.fail(1, "%s may have %d attempts, but was delivered at %s after %d failures", t.ID, limit, clock(e.end), e.mark.Failures)
		}
		for _, before := range abandons {
			hasCounted := before.answer == accepted && before.end.Before(e.begin) && !t.stoppable && !c.lostBetween(before.begin, e.end)
			if hasCounted && haveSameCounts(before.mark, e.mark) {
				c.fail(1, "%s was abandoned at %s, but delivered at %s with the same %d failures", t.ID, clock(before.end), clock(e.end), e.mark.Failures)
			}
		}
	}
}

// checkBackoffs checks by Redis's clock that no retry came early. It needs a message whose backoff nothing has cut short.
func (c *checker) checkBackoffs(q *entity, id string, failed []broker.Attempt, keepsBackoff bool) {
	isUsual := q.initial["retry.initial"] == nil && q.initial["retry.jitter"] == nil && !c.operates(q, "reconfigure") && c.poisonLimit(q) == 0
	for i := 1; keepsBackoff && isUsual && i < len(failed); i++ {
		before, next := program.AttemptIn(failed[i-1].Text), program.AttemptIn(failed[i].Text)
		if pause := failed[i].At.Sub(failed[i-1].At); before > 0 && next == before+1 && pause < usualBackoff/2 { // the rest may be jitter
			c.fail(1, "attempt %d of %s failed %s after the one before, although the backoff is %s", next, id, pause, usualBackoff)
		}
	}
}
