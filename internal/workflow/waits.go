package workflow

import (
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/sdk/abi"
)

// addSignals records the signals that j does not have yet. It returns the outcomes of open children, which wait for their turn.
func (j *Journal) addSignals(mail []broker.JobMail) (children []entry) {
	for i := range mail {
		switch m := &mail[i]; {
		case m.Kind == broker.MailSignal && !j.signalKeys[m.ID]:
			j.add(entry{kind: kindSignal, at: m.At.UnixMilli(), name: m.Name, text: m.ID, data: m.Data})
		case m.Kind != broker.MailSignal && m.Kind != broker.MailRejected && j.children[m.ID] != 0:
			children = append(children, childOutcome(j.children[m.ID], m))
		}
	}
	return children
}

// mustBeRead begins the key of a signal from a handler, a webhook or a start; see job/jobsignal.lua.
const mustBeRead = "must_"

// returnUnread sends such signals to the job again as it ends, which makes dead letters of them.
func (j *Journal) returnUnread(queue string) (effects []broker.Effect) {
	for _, index := range j.unread {
		if signal := &j.entries[index]; strings.HasPrefix(signal.signalKey(), mustBeRead) {
			message := broker.Outgoing{MessageID: j.jobID, Body: signal.data}
			effects = append(effects, broker.Effect{Kind: broker.EffectSignal, Queue: queue, Text: signal.name, Message: message})
		}
	}
	return effects
}

// endChildren records outcomes from addSignals. A child may have answered twice.
func (j *Journal) endChildren(outcomes []entry) {
	for _, e := range outcomes {
		if j.commands[e.command-1].outcome == 0 {
			j.add(e)
		}
	}
}

// dueOutcome returns the earliest outcome of a sleep or a wait for a signal. It goes by when things happened, not by when they are noticed, so
// a signal that came in time wins even if no host ran until after the timeout. Deadlines count up to seen.
func (j *Journal) dueOutcome(seen int64, idle map[int]bool) (outcome entry, found bool) {
	for _, n := range j.waits {
		wait := j.command(n)
		candidate := entry{kind: kindResolved, command: n, at: wait.deadline()}
		switch signal := j.firstSignal(wait); {
		case signal != 0:
			candidate.number, candidate.at = int64(signal), j.entries[signal].at
		case wait.deadline() == 0 || wait.deadline() > seen, idle[n] && j.holdsBack(wait):
			continue
		case wait.kind == kindAwait:
			candidate.kind, candidate.text = kindRejected, abi.RejectTimeout
		}
		if !found || candidate.at < outcome.at {
			outcome, found = candidate, true
		}
	}
	return outcome, found
}

// holdsBack reports whether a sleep that nothing awaits now is to end only after the open steps. A loop that races signals against one
// deadline can then still take those that came in time. A step in backoff holds nothing back.
func (j *Journal) holdsBack(sleep *entry) bool {
	stepsRun := len(j.steps) > 0 && !j.retries.hasAside() && len(j.failures) == 0
	cameInTime := len(j.unread) > 0 && j.entries[j.unread[0]].at <= sleep.deadline()
	return sleep.kind == kindSleep && stepsRun && cameInTime
}

// firstSignal returns the entry of the unread signal that ends a wait, or 0.
func (j *Journal) firstSignal(wait *entry) int {
	if wait.kind != kindAwait {
		return 0
	}
	for _, index := range j.unread {
		if signal := &j.entries[index]; signal.name == wait.name && (wait.deadline() == 0 || signal.at <= wait.deadline()) {
			return index
		}
	}
	return 0
}

// unawaitedStep returns a step that the function has asked for since it last blocked, or nil. A step that lost a race is older.
func (j *Journal) unawaitedStep(blockedAt int) *entry {
	for i := len(j.entries) - 1; i >= blockedAt && !j.entries[i].kind.isOutcome(); i-- {
		if j.entries[i].kind == kindStep {
			return &j.entries[i]
		}
	}
	return nil
}

// awaitsMail reports whether a signal or the end of a child would let the function go on.
func (j *Journal) awaitsMail() bool {
	isSignal := func(n int) bool { return j.command(n).kind == kindAwait }
	return j.end == 0 && (len(j.children) > 0 || slices.ContainsFunc(j.waits, isSignal))
}

// nextDeadline returns when the first sleep or timeout ends, or 0.
func (j *Journal) nextDeadline(idle map[int]bool) (at int64) {
	if j.end != 0 {
		return 0
	}
	for _, n := range j.waits {
		if wait := j.command(n); !idle[n] || !j.holdsBack(wait) {
			at = earlier(at, wait.deadline())
		}
	}
	return at
}

// earlier compares two times, of which 0 is never.
func earlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// pendingWork returns the next step and the awaited signals, each name once.
func (j *Journal) pendingWork() *broker.PendingWork {
	var pending broker.PendingWork
	if n := j.nextStep(); n != 0 {
		pending.Step = broker.WorkflowStep{Kind: kindNames[j.command(n).kind], Name: j.command(n).name}
	}
	for _, n := range j.waits {
		if wait := j.command(n); wait.kind == kindAwait && j.end == 0 {
			pending.Signals = append(pending.Signals, wait.name)
		}
	}
	slices.Sort(pending.Signals)
	pending.Signals = slices.Compact(pending.Signals)
	return &pending
}

// namedWaits is how many sleeps and signals waitsFor lists.
const namedWaits = 3

// describeWaits names the first waits. While signals are unread it names every awaited one, because older releases
// search these words to accept a signal beyond their limits.
func (j *Journal) describeWaits() (parts []string) {
	unnamed, named := 0, map[string]bool{}
	for i, n := range j.waits {
		wait := j.command(n)
		isNewSignal := wait.kind == kindAwait && !named[wait.name]
		if i >= namedWaits && (len(j.unread) == 0 || !isNewSignal) {
			unnamed++
			continue
		}
		if parts = append(parts, wait.String()); isNewSignal {
			named[wait.name] = true
		}
	}
	if unnamed > 0 {
		parts = append(parts, fmt.Sprintf("%d more sleeps or signals", unnamed))
	}
	return parts
}

// waitsFor says in words what the workflow does next or awaits.
func (j *Journal) waitsFor() string {
	var parts []string
	if step := j.nextStep(); step != 0 {
		parts = append(parts, j.command(step).String())
	}
	for _, paused := range j.retries.aside {
		if paused.step != 0 {
			parts = append(parts, "a retry of "+j.command(paused.step).String())
		}
	}
	if j.end == 0 {
		parts = append(parts, j.describeWaits()...)
	}
	children := fmt.Sprintf("%d children", len(j.children))
	if len(j.children) == 1 {
		for _, n := range j.children {
			children = j.command(n).String()
		}
	}
	if j.end != 0 {
		children = "the cancellation of " + children
	}
	if len(j.children) > 0 {
		parts = append(parts, children)
	}
	return strings.Join(parts, ", ")
}
