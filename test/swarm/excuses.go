package main

import (
	"fmt"
	"strings"
	"sync"
)

// excuse lets the checker pass over a loss or a repeat. A nil one does not apply.
type excuse struct {
	name     string
	sentence string // of the manual, which allows it
}

var allExcuses []*excuse

func newExcuse(name, sentence string) *excuse {
	allExcuses = append(allExcuses, &excuse{name, sentence})
	return allExcuses[len(allExcuses)-1]
}

// Excuses of failures.
var (
	lostCall          = newExcuse("lost-call", "Calls that Redis accepted in the lost interval can be lost: sends, starts, signals, cancels and reruns.")
	unansweredCall    = newExcuse("unanswered-call", "In any failure, a call that got no answer may or may not have taken effect.")
	lostSender        = newExcuse("lost-sender", "The receiver's commit stays even if the sender never runs again.")
	otherBatch        = newExcuse("other-batch", "Without one, a failover can repeat a batch's sends under new uids, so use each message's own `Key`.")
	lostRelative      = newExcuse("lost-relative", "If only one of a parent and its child has a database, the other can run again with another outcome than the first has seen.")
	lostSide          = newExcuse("lost-side", "If only one of a workflow and its service has a database, the other can run again and end their dialog in another way than the first has seen.")
	otherSignals      = newExcuse("other-signals", "A step that follows other signals is other work.")
	sharedStepName    = newExcuse("shared-step-name", "Steps that share a name can get new keys when they run again.")
	restoredRecord    = newExcuse("restored-record", "Receipts restore no input, output or time of the first attempt.")
	lostOutput        = newExcuse("lost-output", "Output that an attempt wrote in the lost interval can be missing, although the attempt commits.")
	lostDialog        = newExcuse("lost-dialog", "After that its effects become dead letters, which a resubmit applies once the dialog exists.")
	commitAfterCancel = newExcuse("commit-after-cancel", "With a database, the attempt that was running may still commit.")
)

// Excuses of the operator and of settings.
var (
	purgedQueue     = newExcuse("purge", "A purge removes the messages and jobs that wait at that moment, and runs no undo steps.")
	deletedQueue    = newExcuse("delete", "Deleting a queue removes its messages, jobs and state, and the sends that still wait in its transmission queue.")
	absentQueue     = newExcuse("absent-queue", "A child fails if its queue does not exist.")
	forcedCancel    = newExcuse("force-cancel", "`job cancel --force` ends a workflow without its undo steps.")
	expiredMessage  = newExcuse("ttl", "A message whose time to live has passed is dropped, unless the queue dead-letters it.")
	forwardedLetter = newExcuse("forwarded-dead-letter", "`forward_dead_letters_to` moves dead letters to another queue, and `dead_letter_retention` deletes them.")
	debouncedStart  = newExcuse("debounce", "A debounced start replaces the body of the job that waits.")
	evictedJob      = newExcuse("evicted-job", "A finished job is evicted after `retention`, or earlier under `max_finished`, `max_finished_bytes` or `max_size`, or when Redis is nearly full.")
	evictedInput    = newExcuse("evicted-input", "A job's input is not kept with `keep_input: off`, and is evicted when the queue or Redis is full.")
	resubmitOrder   = newExcuse("resubmit-order", "A resubmitted dead letter loses its place in its session, unless it had parked the session.")
	agedPriority    = newExcuse("priority-aging", "With `priority_aging`, a job that has waited can pass one of a higher priority.")
	retriedJob      = newExcuse("retried-job", "**Move too**, so that a retry can take any fix.")
)

func (e *excuse) onlyIf(applies bool) *excuse {
	if applies {
		return e
	}
	return nil
}

// usedExcuses counts for how many subjects a run needed each excuse. It is safe for concurrent use.
type usedExcuses struct {
	mu       sync.Mutex // guards subjects
	subjects map[*excuse]map[string]bool
}

// excused reports whether e applies, and counts it. So ask last, when nothing else explains the evidence.
func (u *usedExcuses) excused(e *excuse, subject string) bool {
	if e == nil {
		return false
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.subjects == nil {
		u.subjects = map[*excuse]map[string]bool{}
	}
	if u.subjects[e] == nil {
		u.subjects[e] = map[string]bool{}
	}
	u.subjects[e][subject] = true
	return true
}

// forgetExcuses precedes each check, because an earlier one may have excused work that was only late.
func (u *usedExcuses) forgetExcuses() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.subjects = nil
}

// excuseCounts returns a line for the report, or "".
func (u *usedExcuses) excuseCounts() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	var counts []string
	for _, e := range allExcuses {
		if n := len(u.subjects[e]); n > 0 {
			counts = append(counts, fmt.Sprint(e.name, " ", n))
		}
	}
	if len(counts) == 0 {
		return ""
	}
	return "\n      excused: " + strings.Join(counts, ", ")
}
