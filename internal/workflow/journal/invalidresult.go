package journal

import (
	"bytes"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// These begin the notes that the engine adds to the error of a step whose result could not be stored. A plugin's failed step writes
// nothing to its journal, so that error is the only record that the step has done its work.
const (
	RanNote    = ". The step's body ran"
	SupplyNote = "; to go on without repeating it, run "
)

// These say what became of the step's effects. A list in parentheses may come between the first two.
const (
	RolledBackNote = RanNote + ": its SQL and messages were rolled back"
	OtherCallsNote = ", but its other calls have had their effect"
	UnreportedNote = RanNote + ", and has had its effect, except for any messages that it gave to Parley"
)

// RanWithoutResult reports whether a step of a timeline has done its work, although it did not succeed.
func RanWithoutResult(step *api.JobStep) bool {
	return step.Kind == KindNames[KindStep] && strings.Contains(step.Error, RanNote)
}

// invalidResultOf returns the error of an open step that ran without a result, or "".
func (j *Journal) invalidResultOf(n int, job *broker.Job) string {
	if last := &j.Entries[j.Failures[n].last]; j.Failures[n].Tries > 0 && last.ParkReason() == model.ReasonInvalidResult {
		return string(withoutSupplyNote(last.Data))
	}
	if strings.Contains(job.Error, j.Command(n).String()+": ") && strings.Contains(job.Error, RanNote) {
		return string(withoutSupplyNote([]byte(job.Error)))
	}
	return ""
}

// withoutSupplyNote is for the error of a job that has ended, and so takes no result any more.
func withoutSupplyNote(text []byte) []byte {
	before, _, _ := bytes.Cut(text, []byte(SupplyNote))
	return before
}
