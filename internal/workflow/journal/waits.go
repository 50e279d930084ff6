package journal

import (
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
	"parley/sdk/abi"
)

// AddSignals records the signals that j does not have yet. It returns the outcomes of open children, which wait for their turn.
func (j *Journal) AddSignals(mail []model.JobMail) (children []Entry) {
	for i := range mail {
		switch m := &mail[i]; {
		case m.Kind == model.MailSignal && !j.hasSignal(m.ID):
			j.Add(Entry{Kind: KindSignal, At: m.At.UnixMilli(), Name: m.Name, Text: m.ID, Data: j.checkedReply(m)})
		case m.Kind == mailHandled:
			j.noteHandled(m)
		case broker.JobStatus(m.Kind).Done() && j.Children[m.ID] != 0:
			children = append(children, childOutcome(j.Children[m.ID], m))
		}
	}
	return children
}

// EndChildren records the outcomes of children that AddSignals returned. It skips a child's repeated answer.
func (j *Journal) EndChildren(outcomes []Entry) {
	for _, e := range outcomes {
		if j.IsOpen(e.Command) {
			j.Add(e)
		}
	}
}

// DueOutcome returns the earliest outcome of a sleep or a wait for a signal. It goes by when things happened, not by when they are noticed, so
// a signal that came in time wins even if no host ran until after the timeout. Deadlines count up to seen.
func (j *Journal) DueOutcome(seen int64, idle map[int]bool) (outcome Entry, found bool) {
	for _, n := range j.Waits {
		wait := j.Command(n)
		candidate := Entry{Kind: KindResolved, Command: n, At: wait.Deadline()}
		switch signal := j.firstSignal(wait); {
		case wait.IsFlush() && j.isFlushed(wait.Name):
			candidate.Kind, candidate.Text, candidate.At = KindRejected, abi.RejectTimeout, wait.At
		case signal != 0:
			candidate.Number, candidate.At = int64(signal), j.Entries[signal].At
		case wait.Deadline() == 0 || wait.Deadline() > seen, idle[n] && j.holdsBack(wait):
			continue
		case wait.Kind == KindAwait:
			candidate.Kind, candidate.Text = KindRejected, abi.RejectTimeout
		}
		areSignalsOfOneInstant := found && candidate.At == outcome.At && candidate.SignalIndex() != 0 && outcome.SignalIndex() != 0
		if !found || candidate.At < outcome.At || areSignalsOfOneInstant && candidate.SignalIndex() < outcome.SignalIndex() {
			outcome, found = candidate, true
		}
	}
	return outcome, found
}

// holdsBack reports whether a sleep that nothing awaits now is to end only after the open steps. A loop that races signals against one
// deadline can then still take those that came in time. A step in backoff holds nothing back.
func (j *Journal) holdsBack(sleep *Entry) bool {
	stepsRun := len(j.Steps) > 0 && !j.Retries.HasAside() && len(j.Failures) == 0
	cameInTime := len(j.Unread) > 0 && j.Entries[j.Unread[0]].At <= sleep.Deadline()
	return sleep.Kind == KindSleep && stepsRun && cameInTime
}

// firstSignal returns the entry of the unread signal that ends a wait, or 0.
func (j *Journal) firstSignal(wait *Entry) int {
	if wait.Kind != KindAwait || wait.IsFlush() {
		return 0
	}
	for _, index := range j.Unread {
		if signal := &j.Entries[index]; signal.Name == wait.Name && (wait.Deadline() == 0 || signal.At <= wait.Deadline()) {
			return index
		}
	}
	return j.lastReply(wait)
}

// UnawaitedStep returns a step that the function has asked for since it last blocked, or nil. A step that lost a race is older.
func (j *Journal) UnawaitedStep(blockedAt int) *Entry {
	for i := len(j.Entries) - 1; i >= blockedAt && !j.Entries[i].Kind.IsOutcome(); i-- {
		if j.Entries[i].Kind == KindStep {
			return &j.Entries[i]
		}
	}
	return nil
}

// AwaitsMail reports whether a signal or the end of a child would let the function go on.
func (j *Journal) AwaitsMail() bool {
	isSignal := func(n int) bool { return j.Command(n).Kind == KindAwait }
	return j.End == 0 && (len(j.Children) > 0 || slices.ContainsFunc(j.Waits, isSignal))
}

// NextDeadline returns when the first sleep or timeout ends, or 0.
func (j *Journal) NextDeadline(idle map[int]bool) (at int64) {
	if j.End != 0 {
		return 0
	}
	for _, n := range j.Waits {
		if wait := j.Command(n); !idle[n] || !j.holdsBack(wait) {
			at = Earlier(at, wait.Deadline())
		}
	}
	return at
}

// Earlier compares two times, of which 0 is never.
func Earlier(a, b int64) int64 {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}

// PendingWork returns the next step and the awaited signals, each name once.
func (j *Journal) PendingWork() *model.PendingWork {
	var pending model.PendingWork
	if n := j.NextStep(); n != 0 {
		pending.Step = broker.WorkflowStep{Kind: KindNames[j.Command(n).Kind], Name: j.Command(n).Label()}
	}
	for _, n := range j.Waits {
		if wait := j.Command(n); wait.Kind == KindAwait && j.End == 0 {
			pending.Signals = append(pending.Signals, wait.Name)
		}
	}
	slices.Sort(pending.Signals)
	pending.Signals = slices.Compact(pending.Signals)
	return &pending
}

// namedWaits is how many sleeps and signals WaitsFor lists.
const namedWaits = 3

// describeWaits names the first waits. While signals are unread it names every awaited one, because the broker
// searches these words to accept a signal beyond its limits.
func (j *Journal) describeWaits() (parts []string) {
	unnamed, named := 0, map[string]bool{}
	for i, n := range j.Waits {
		wait := j.Command(n)
		isNewSignal := wait.Kind == KindAwait && !named[wait.Name]
		if i >= namedWaits && (len(j.Unread) == 0 || !isNewSignal) {
			unnamed++
			continue
		}
		if parts = append(parts, wait.String()); isNewSignal {
			named[wait.Name] = true
		}
	}
	if unnamed > 0 {
		parts = append(parts, fmt.Sprintf("%d more sleeps or signals", unnamed))
	}
	return parts
}

// WaitsFor says in words what the workflow does next or awaits.
func (j *Journal) WaitsFor() string {
	var parts []string
	if step := j.NextStep(); step != 0 {
		parts = append(parts, j.Command(step).String())
	}
	for _, paused := range j.Retries.aside {
		if paused.step != 0 {
			parts = append(parts, "a retry of "+j.Command(paused.step).String())
		}
	}
	if j.End == 0 {
		parts = append(parts, j.describeWaits()...)
	}
	children := fmt.Sprintf("%d children", len(j.Children))
	if len(j.Children) == 1 {
		for _, n := range j.Children {
			children = j.Command(n).String()
		}
	}
	if j.End != 0 {
		children = "the cancellation of " + children
	}
	if len(j.Children) > 0 {
		parts = append(parts, children)
	}
	return strings.Join(parts, ", ")
}

// AtOnce is a time of waking that has always passed.
const AtOnce = 1
