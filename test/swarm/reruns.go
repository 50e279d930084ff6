package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/testkit/clienttest"
	"parley/test/swarm/internal/program"
)

const maxReruns = 5

// correctedSender is the From of a program that a rerun has corrected.
const correctedSender = "corrected"

func isCorrectedInput(input string) bool {
	return strings.Contains(input, `"From":"`+correctedSender+`"`)
}

// checkReruns follows a run that has settled. It reruns completed jobs, and workflows from their last step: that action must commit once
// more, with the earlier results, and no other may.
func (w *world) checkReruns() (problems []string) {
	if !w.has["rerun"] {
		return nil
	}
	before, err := w.collect()
	w.must(err)
	results := map[string]bool{}
	for _, c := range w.clients {
		if len(results) == maxReruns || !c.isRerunnable() {
			continue
		}
		if attempt, err := w.rerun(c, len(results)%2 == 0); err != nil {
			problems = append(problems, fmt.Sprintf("rule 2: the rerun of %s: %v", c.messages[0].ID, err))
		} else if attempt != "" {
			results[attempt] = true
		}
	}
	for deadline := time.Now().Add(w.patience); len(problems) == 0 && time.Now().Before(deadline) && w.sleep(millis(200)); {
		if b, err := w.readBacklog(time.Time{}); err == nil && b.unfinished == 0 {
			break
		}
	}
	after, err := w.collect()
	w.must(err)
	seen := map[string]bool{}
	for place, marks := range after.marks {
		for i, mark := range marks {
			isSame := func(earlier program.Mark) bool { return earlier.Attempt == mark.Attempt }
			if seen[mark.Attempt] = true; !results[mark.Attempt] && !slices.ContainsFunc(before.marks[place], isSame) {
				problems = append(problems, "rule 1: a rerun has also committed "+describe(&marks[i]))
			}
		}
	}
	for attempt := range results {
		if !seen[attempt] {
			problems = append(problems, "rule 1: a rerun has completed, but its attempt "+attempt+" has no effect")
		}
	}
	return problems
}

// isRerunnable reports whether the last action of the client's job ends without an operator's help, and starts nothing.
func (c *client) isRerunnable() bool {
	if c.style != job || c.listener != nil || c.queue.consumer != handler || c.queue.evicts {
		return false
	}
	last := c.messages[0].Action
	if calls := c.messages[0].Calls; last == nil {
		last = calls[len(calls)-1].Action
		unjoined := 0
		for _, call := range calls {
			unjoined += map[program.Kind]int{program.Child: 1, program.Join: -1}[call.Kind]
		}
		if unjoined > 0 {
			return false
		}
	}
	return last.Fail == 0 && !last.Reject && len(last.Starts) == 0 && last.Request == nil
}

// inputLoss returns why a job may lack its input, or nil.
func (w *world) inputLoss(q *entity, j *broker.Job, size int) *excuse {
	const alwaysKeptBytes = 512
	isOff := slices.Contains(w.valuesOf(q, "jobs.keep_input"), any("off"))
	isFull := w.hasTinyQuota(q) || w.isShortOfMemory() && size > alwaysKeptBytes
	created := j.CreatedAt
	return cmp.Or(evictedInput.onlyIf(isOff || isFull), w.restoredRecord(q.name, created, created))
}

// rerun returns the attempt that completed the new job, or "" if there is rightly none. A corrected input differs in From, which marks repeat.
func (w *world) rerun(c *client, correctsInput bool) (string, error) {
	ctx, cancel := context.WithTimeout(w.ctx, w.patience)
	defer cancel()
	old, err := w.broker.JobWithInput(ctx, c.queue.name, c.name, "")
	if err != nil || old.Status != broker.JobCompleted {
		return "", nil // the checker has judged that
	}
	isKept := old.Input != nil && old.Input.Body != nil
	input := program.Encode(c.messages[0].Program)
	if !isKept && w.excused(w.inputLoss(c.queue, &old, len(input)), old.ID) {
		return "", nil
	}
	if !isKept || !bytes.Equal(old.Input.Body, input) {
		return "", fmt.Errorf("its kept input is %+v", old.Input)
	}
	how, first := api.RerunOptions{Key: "once"}, resultOf(&old)
	if old.Version != "" {
		how.From = c.messages[0].NameOf(first.Version, first.Call)
	}
	corrected := *c.messages[0].Program
	isRestart := func(call program.Call) bool { return call.Kind == program.Restart }
	if correctsInput && !slices.ContainsFunc(corrected.Calls, isRestart) { // after a restart, the input no longer reaches the last step
		corrected.From = correctedSender
		how.Input = new(program.Encode(&corrected))
	}
	var again broker.Job
	for range 2 {
		var started api.Job
		started, err = clienttest.Of(w.broker).RerunJob(ctx, api.JobRef{Queue: c.queue.name, ID: old.ID, UID: old.UID}, how)
		if err != nil {
			return "", err
		}
		err = w.broker.WatchJob(ctx, c.queue.name, started.ID, started.UID, func(j broker.Job) bool { again = j; return true })
	}
	second := resultOf(&again)
	sawItsInput := second.From == corrected.From
	if again.Status != broker.JobCompleted || second.Key == first.Key || !slices.Equal(second.Outcomes, first.Outcomes) || !sawItsInput {
		return "", errors.Join(err, fmt.Errorf("it is %s (%s) with %s, after %s", again.Status, again.Error, again.Result, old.Result))
	}
	return second.Attempt, nil
}
