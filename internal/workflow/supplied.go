package workflow

import (
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/english"
	"parley/internal/workflow/journal"
)

// A step whose result cannot be stored has done its work. So its error says that, and an operator can supply the result instead of repeating it.

// ranNote follows the error of such a step. isRolledBack says that it had SQL or messages, which commit only with a result.
func ranNote(isRolledBack bool) string {
	if isRolledBack {
		return journal.RanNote + ": its SQL and messages were rolled back, but its other calls have had their effect"
	}
	return journal.RanNote + ", and its calls have had their effect"
}

// ranInWorkerNote is ranNote for a worker, whose failed step does not tell the host of its messages.
const ranInWorkerNote = journal.RanNote + ", and has had its effect, except for any messages that it gave to Parley"

// supplyNote follows ranNote if the job is parked.
func (d *delivery) supplyNote() string {
	return journal.SupplyNote + english.ShellWord(d.Queue) + " " + english.ShellWord(d.Unit.Messages[0].MessageID) + " --result JSON"
}

// StepWithoutResult returns the number of the step whose invalid result has parked the job, or 0.
func StepWithoutResult(j *journal.Journal, job *broker.Job) int {
	if !job.DeadLettered || job.Reason != broker.ReasonInvalidResult || j.End != 0 {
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
		if m.Kind != broker.MailResult || j.End != 0 || d.head.Cancel != broker.NotCancelled {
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
