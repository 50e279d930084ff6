package jobview

import (
	"testing"
	"time"

	"parley/api"
	"parley/broker"
)

func TestRunsTellTheStepsOfALoopApartAndClaimNothingOfAPart(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	step := func(name string, called int64) api.JobStep {
		return api.JobStep{Kind: "step", Name: name, Status: "completed", StartedTime: api.Time(at(called))}
	}
	attempt := func(name string, number int, ended int64, outcome string, resubmitted int64) broker.Step {
		return broker.Step{WorkflowStep: "step " + name, Attempt: number, At: at(ended), Took: time.Second, Outcome: outcome, Text: outcome, Resubmitted: resubmitted}
	}
	runs := Runs([]api.JobStep{step("poll", 10), step("poll", 20), step("trimmed", 90), step("unfinished", 95)}, []broker.Step{
		attempt("poll", 1, 22, "dead_lettered", 0), attempt("poll", 1, 90, "committed", 7), attempt("trimmed", 1, 95, "committed", 9), attempt("unfinished", 1, 97, "rolled_back", 0),
	})
	if r := runs[1]; len(runs) != 1 || r.Attempts != 2 || r.Failures != 1 || r.Ran != 2*time.Second || r.LastError != "dead_lettered" {
		t.Errorf("got %+v", runs)
	}
}
