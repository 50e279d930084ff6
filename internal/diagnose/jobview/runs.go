package jobview

import (
	"maps"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
)

// StepRuns sums up the attempts at a step. The journal has only when the step was called and when it ended, and counts anew after an operator's retry.
type StepRuns struct {
	Attempts, Failures int
	Ran                time.Duration // of all attempts together
	LastError          string

	isWhole, hasCommitted bool
}

// Runs returns the runs of the steps whose attempts are all known, by their index. attempts are those at the job, oldest first.
func Runs(steps []api.JobStep, attempts []broker.Step) map[int]StepRuns {
	runs, byName := map[int]StepRuns{}, map[string][]int{}
	for i := range steps {
		name := steps[i].Kind + " " + steps[i].Name
		byName[name] = append(byName[name], i)
	}
	for _, attempt := range attempts {
		name, _, _ := strings.Cut(attempt.WorkflowStep, " (workflow ")
		at, start := -1, attempt.At.Add(-attempt.Took)
		for _, i := range byName[name] { // a loop repeats a name. The journal's times are cut to milliseconds
			if !runs[i].hasCommitted && (at < 0 || steps[i].StartedTime.Time().Add(time.Millisecond).Before(start)) {
				at = i
			}
		}
		r := runs[at]
		if r.Attempts == 0 {
			r.isWhole = attempt.Attempt == 1 && attempt.Resubmitted == 0
		}
		r.hasCommitted = attempt.Outcome == "committed"
		if !r.hasCommitted {
			r.Failures, r.LastError = r.Failures+1, attempt.Text
		}
		r.Attempts, r.Ran = r.Attempts+1, r.Ran+attempt.Took
		runs[at] = r
	}
	maps.DeleteFunc(runs, func(i int, r StepRuns) bool {
		return i < 0 || !r.isWhole || r.Attempts < steps[i].Attempts || r.hasCommitted != (steps[i].Status == "completed")
	})
	return runs
}
