//go:build sdks

package workflow_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/compiled"
)

func TestTypeScriptWorkflows(t *testing.T) {
	x := newRig(t)
	source, err := filepath.Abs("testdata/typescript")
	x.check(err)
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q}]", compiled.Dir(), source)
	stop := x.host()
	x.start("replay", "")
	x.await("replay", `signal "go"`)
	stop()
	x.host()
	x.signal("replay", "go", "")
	x.await("replay", `completed: [true,"1970-01-01T00:00:00.000Z",1,2,"short",[true,null]]`)

	for id, want := range map[string]string{
		"undo":      `StepFailed: step "flaky" failed: Error: attempt 2`,
		"children":  `[[4,4],"ChildFailed"]`,
		"outside":   `EffectOutsideStep: the workflow made a send outside a step, after step "keep"; a replay would repeat it, so move it into a step`,
		"elapsed":   "true",
		"unawaited": `InvalidWorkflow: the workflow ended without awaiting step "mail", which would never run`,
		"fetch":     "EffectOutsideStep: the workflow made an HTTP call outside a step, before its first step",
		"timer":     "a timer was set outside a step, where a replay cannot repeat it; use w.sleep",
		"stuck":     "InvalidWorkflow: before its first step the workflow awaits something that is no step",
		"uuid":      "secure random values differ in a replay; make them inside a step",
		"nested":    `InvalidWorkflow: step "inner" was begun inside step "outer"`,
		"duration":  "a duration must be a number of milliseconds",
		"bug":       `outside a step, after step "empty": TypeError at handler.ts:`,
	} {
		x.start(id, "")
		x.eventually(id, func() bool {
			job, err := x.Job(x.ctx, "in", id, "")
			return err == nil && job.Status.Done()
		})
		if job := x.await(id, ""); !strings.Contains(job.Error+string(job.Result), want) {
			t.Errorf("%s: got %s%s, want %s", id, job.Error, job.Result, want)
		}
	}
	x.start("malformed", `{"a": 1,}`)
	x.await("malformed", "the job's input is malformed JSON")
	x.equal("undo steps", x.sent(), []string{"second", "first"})
}
