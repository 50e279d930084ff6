package journal

import (
	"cmp"
	"crypto/rand"
	"slices"
	"strings"
)

// before begins a journal with kept, the entries before the cut. Steps and children that ran beside target keep their results too, and otherwise run again.
func (j *Journal) before(at rerunPoint, kept []Entry) *Journal {
	next, cut, target, now := New(j.JobID), at.cut, at.target, j.Head.Now
	for _, e := range kept {
		next.Add(e)
	}
	for _, e := range j.Entries[cut:] {
		isKept := e.Kind == KindResolved && e.Command <= len(next.Commands) && e.Command != target
		if isKept && j.hasResult(e.Command) && !j.isUndoThatRan(e.Command) {
			next.Add(e)
		}
	}
	// A timeout that ran beside the step gets the time again that it had left then.
	for _, n := range next.Waits { // none is open if target is 0
		if wait := next.Command(n); wait.Deadline() != 0 {
			wait.Number += now.UnixMilli() - max(wait.At, j.Command(target).At)
		}
	}
	signals := j.earlySignals(at, next.Unread)
	next.Add(Entry{Kind: KindRerun, At: now.UnixMilli(), Text: rand.Text(), Data: next.rerunReply()})
	for _, signal := range signals { // the entry of the rerun has dropped them
		if !next.signalKeys[signal.SignalKey()] {
			next.Add(signal)
		}
	}
	return next
}

// earlySignals returns the signals that no kept wait has read, and that a kept step may have caused. Nothing would send those again.
// unread are the ones before the cut. A rerun from a wait asks for a new signal of that name.
func (j *Journal) earlySignals(at rerunPoint, unread []int) (signals []Entry) {
	if at.target == 0 {
		unread = j.Unread
	}
	for _, index := range unread {
		signals = append(signals, j.Entries[index])
	}
	if at.target == 0 {
		return signals
	}
	target, targetEnd := j.Command(at.target), cmp.Or(j.Commands[at.target-1].outcome, len(j.Entries))
	for i := at.cut; i < len(j.Entries); i++ {
		e := &j.Entries[i]
		if e.Kind != KindSignal || e.Name == "" {
			continue
		}
		// A step's signal arrives with the commit that records the next call, so it is journaled after that call and before its outcome.
		// A child can send signals before its own outcome, and would send them again.
		isFromKeptStep := i < targetEnd && strings.HasPrefix(e.SignalKey(), mustBeRead) && target.Kind != KindChild
		if e.At < target.At || isFromKeptStep {
			signals = append(signals, *e)
		}
	}
	return slices.DeleteFunc(signals, func(e Entry) bool { return target.Kind == KindAwait && e.Name == target.Name })
}

// HasOnlyKeptCalls reports whether the job is a rerun from a step, and its function has made no new call.
func (j *Journal) HasOnlyKeptCalls() bool {
	isNewCall := func(e Entry) bool { return e.Kind.IsCommand() && !e.Kind.EndsFunction() }
	return j.Seed != 0 && !slices.ContainsFunc(j.Entries[j.Seed:], isNewCall)
}

// reseed gives the open and later commands new idempotency keys, and so their children new ids. The function's random numbers
// keep the first seed, because the results that are kept may depend on them.
func (j *Journal) reseed(rerun int) {
	j.Seed, j.Children = rerun, nil
	for i := range j.Commands {
		if j.Commands[i].outcome != 0 {
			continue
		}
		if j.Commands[i].seed = rerun; j.Command(i+1).Kind == KindChild {
			PutLazily(&j.Children, j.ChildID(i+1), i+1)
			j.LastChildAt = j.Entries[rerun].At
		}
	}
}

// forgetUnread drops the signals of the copied history. Those that a rerun keeps follow its entry.
func (j *Journal) forgetUnread() {
	for _, signal := range j.Unread {
		delete(j.signalKeys, j.Entries[signal].SignalKey())
	}
	j.Unread = nil
}
