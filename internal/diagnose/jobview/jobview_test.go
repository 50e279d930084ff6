package jobview

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

func TestTheUsersErrorComesFirst(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"WorkflowFailed: no truck":                                     "no truck (WorkflowFailed)",
		`MaxDeliveryCountExceeded: HandlerError: step "book": closed`:  `step "book": closed (MaxDeliveryCountExceeded, HandlerError)`,
		`WorkflowFailed: child "a \"b\"" failed: HandlerError: closed`: `child "a \"b\"" failed: closed (WorkflowFailed, HandlerError)`,
		"UnknownStyle: glossy":                                         "UnknownStyle: glossy",
		"the log says Trap: no such":                                   "the log says Trap: no such",
		"HostCrash":                                                    "HostCrash",
		"":                                                             "",
	} {
		if got := SplitError(text).String(); got != want {
			t.Errorf("%q became %q, want %q", text, got, want)
		}
	}
}

func TestOnlyTheHistorysWarningStandsInForTheInput(t *testing.T) {
	t.Parallel()
	unread, others := SplitWarnings(&api.Job{Warnings: []string{"a signal was not read", UnreadInputPrefix + "down"}})
	if unread != UnreadInputPrefix+"down" || fmt.Sprint(others) != "[a signal was not read]" {
		t.Errorf("got %q and %q", unread, others)
	}
}

// timelineOf has an entry for each letter: s is a step and c a child, which fail as capitals; w is an open wait. Each fails with "error N".
func timelineOf(letters string) (steps []api.JobStep) {
	for i, letter := range letters {
		step := api.JobStep{Name: fmt.Sprint(i), Status: "completed", FinishedTime: api.Time(time.UnixMilli(1))}
		switch letter {
		case 'S', 'C':
			step.Status, step.Error = "failed", fmt.Sprintf("error %d.", i)
		case 'w':
			step.Status, step.FinishedTime = "waiting", api.Time{}
		}
		if letter == 'c' || letter == 'C' {
			step.Child = &api.JobRef{}
		}
		steps = append(steps, step)
	}
	return steps
}

func TestATimelineIsFoldedAndOpensAtItsFailure(t *testing.T) {
	t.Parallel()
	n := strings.Repeat
	for _, c := range []struct{ letters, jobError, want string }{
		{"scc", "", "0 1 2"},
		{"s" + n("c", 100) + "C" + n("c", 99), "", "0 [200] 101"},
		{n("C", 20), "error 12.", "[20] 12 0 1 2 3 4"},
		{n("s", 10) + "S" + n("s", 10), "error 10.", "…8 8 9 10 11 12 …5 18 19 20"},
		{n("s", 10) + "S" + n("s", 10), "", "…18 18 19 20"}, // it was caught
		{"sw" + n("s", 10), "", "…1 1 …7 9 10 11"},
		{n("C", 6) + n("s", 10) + "S", "error 16.", "…14 14 15 16"},
		{n("sc", 10) + "sC" + n("sc", 10), "", "…19 19 20 21 22 23 …15 39 40 41"},
	} {
		job := &api.Job{Status: broker.JobWaiting, Steps: timelineOf(c.letters)}
		if c.jobError != "" {
			job.Status, job.Error = broker.JobFailed, &api.JobError{Code: model.ReasonWorkflowFailed, Message: c.jobError}
		}
		var got []string
		failure := Failure(job)
		for _, row := range Shorten(job.Steps, Fold(job.Steps, failure), failure, 3) {
			switch {
			case row.IsGap:
				got = append(got, fmt.Sprint("…", len(row.Steps)))
			case row.IsFolded:
				got = append(got, fmt.Sprintf("[%d]", len(row.Steps)))
			default:
				got = append(got, row.Steps[0].Name)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s with the error %q: got %v, want %s", c.letters, c.jobError, got, c.want)
		}
	}
}
