package workflow

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/workflow/journal"
)

// A step whose result cannot be stored has done its work. So its error says that, and an operator can supply the result instead of repeating it.

// maxRolledBackText leaves room for the error and the remedy in a dead letter's description.
const maxRolledBackText = 400

// ranNote follows the error of such a step. rolledBack names its SQL and messages, which commit only with a result.
func ranNote(rolledBack []string) string {
	if len(rolledBack) == 0 {
		return journal.RanNote + ", and its calls have had their effect"
	}
	list := english.FirstFew(slices.Compact(slices.Sorted(slices.Values(rolledBack))))
	return journal.RolledBackNote + " (" + english.FirstRunes(list, maxRolledBackText) + ")" + journal.OtherCallsNote
}

// NoteTransaction is for a native handler that takes its transaction, whose statements do not pass CheckEffect. It accepts a nil Call.
func (c *Call) NoteTransaction() {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.over && c.inStep {
		c.hasSQL = true
	}
}

// rolledBack names what the call's step has staged.
func (c *Call) rolledBack() (names []string) {
	if c.hasSQL {
		names = append(names, "SQL statements")
	}
	for i := range c.effects {
		names = append(names, effectName(c.effects[i].Kind, c.effects[i].Queue))
	}
	return names
}

func effectName(kind model.EffectKind, queue string) string {
	switch kind {
	case model.EffectSendTo:
		return fmt.Sprintf("sends to %q", queue)
	case model.EffectSignal:
		return fmt.Sprintf("signals to jobs of %q", queue)
	case model.EffectCancelJob:
		return fmt.Sprintf("cancels of jobs of %q", queue)
	case model.EffectPutState, model.EffectDeleteState:
		return "writes of state"
	case model.EffectBegin, model.EffectSend, model.EffectEnd, model.EffectMove, model.EffectTimer, model.EffectCancelTimer:
		return "dialog calls"
	}
	return "other effects"
}

var workerEffectKinds = map[string]model.EffectKind{"send": model.EffectSendTo, "signal": model.EffectSignal, "cancel": model.EffectCancelJob}

// discardedIn names the effects that a worker has listed in the cause of an invalid result.
func discardedIn(cause string) (names []string, isReported bool) {
	var member struct{ Discarded []TaskEffect }
	if json.Unmarshal([]byte(cause), &member) != nil || member.Discarded == nil {
		return nil, false
	}
	for _, e := range member.Discarded {
		names = append(names, effectName(workerEffectKinds[e.Kind], e.Queue))
	}
	return names, true
}

// supplyNote follows ranNote if the job is parked.
func (d *delivery) supplyNote() string {
	return journal.SupplyNote + english.Command("job retry %s %s --result JSON", d.Queue, d.Unit.Messages[0].MessageID)
}

// StepWithoutResult returns the number of the step whose invalid result has parked the job, or 0.
func StepWithoutResult(j *journal.Journal, job *broker.Job) int {
	if !job.DeadLettered || job.Reason != model.ReasonInvalidResult || j.End != 0 {
		return 0
	}
	step := j.NextStep()
	if failure := j.ParkedBy(); failure != nil { // of a worker, which runs several
		step = failure.Command
	}
	// The function's own values have the same reason.
	if step == 0 || !strings.HasPrefix(job.Error, job.Reason+": "+j.Command(step).String()+": ") {
		return 0
	}
	return step
}

// takeSuppliedResults records the results for open steps that lead the mail, and returns how many there were.
func (d *delivery) takeSuppliedResults() (count int) {
	j := d.journal
	for _, m := range d.mail {
		if m.Kind != model.MailResult || j.End != 0 || d.head.Cancel != broker.NotCancelled {
			break
		}
		at := slices.IndexFunc(j.Steps, func(n int) bool { return j.Key(n) == m.ID })
		if at < 0 {
			break
		}
		j.Add(journal.Entry{Kind: journal.KindResolved, Command: j.Steps[at], At: d.now(), Data: m.Data})
		count++
	}
	return count
}
