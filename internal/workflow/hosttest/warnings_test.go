package hosttest

import (
	"strings"
	"testing"
	"time"

	"parley/internal/hidden/inclient"
	"parley/internal/workflow"
)

// warningsOfFirstStep plays a worker whose first step fails with failure, if that is not nil.
func warningsOfFirstStep(t *testing.T, input string, failure *workflow.TaskFailure) (warnings string) {
	x := newRig(t)
	x.host()()
	x.start("j", input)
	host := inclient.Of(x.client).WorkflowTasks()
	host.Engine.Warn = func(message string, _ ...any) { warnings += message + "\n" }
	tasks, _, err := host.Receive(x.ctx, "in", "", 1, 10, time.Minute)
	x.check(err)
	reply := func(r workflow.TaskReply) workflow.Task {
		task, err := host.Reply(x.ctx, "in", tasks[0].LockToken, &r, func(string) error { return nil })
		x.check(err)
		return task
	}
	task := reply(workflow.TaskReply{Stamp: tasks[0].Stamp, Calls: []workflow.TaskCall{{Kind: "step", Name: "a"}}})
	reply(workflow.TaskReply{Stamp: task.Stamp, Result: &workflow.TaskResult{Call: 1, Attempt: 1, Time: task.Time, Failure: failure}})
	return warnings
}

func TestAnInputWithACommentBeforeItsJSONGetsAWarning(t *testing.T) {
	t.Parallel()
	for input, want := range map[string]int{
		"// an order\r\n{\"id\": 1}\n": 1, "\uFEFF# a\n\n# b\n[1]": 1, "/* a\n b */ {\"id\": 1 // why\n}": 1, "-- a\n{}": 1, "<!-- a -->{}": 1,
		"{\"id\": 1}": 0, "#general": 0, "# Title\n[a link](there)": 0, "//host/path": 0,
	} {
		t.Run(input, func(t *testing.T) {
			if got := warningsOfFirstStep(t, input, nil); strings.Count(got, "has a comment") != want {
				t.Errorf("want %d warnings, got %q", want, got)
			}
		})
	}
}

func TestAStepsCappedDelayGetsAWarning(t *testing.T) {
	failure := &workflow.TaskFailure{Kind: "postpone", Delay: new((48 * time.Hour).Milliseconds())}
	if got := warningsOfFirstStep(t, "1", failure); !strings.Contains(got, "capped") {
		t.Errorf("got %q", got)
	}
}
