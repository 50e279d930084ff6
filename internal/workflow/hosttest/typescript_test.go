//go:build sdks

package hosttest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/testkit/compiled"
)

func TestTypeScriptWorkflows(t *testing.T) {
	x := newRig(t)
	source, err := filepath.Abs("../testdata/typescript")
	x.check(err)
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q}]", compiled.Dir(), source)
	stop := x.host()
	x.start("warm", `"url"`)
	x.await("warm", "completed")
	x.start("replay", "")
	x.await("replay", `signal "go"`)
	stop()
	x.host()
	x.signal("replay", "go", "")
	x.await("replay", `completed: [true,"1970-01-01T00:00:00.000Z",1,2,"short",[true,null]]`)

	for id, want := range map[string]string{
		"undo":       `StepFailed: step "flaky" failed: Error: attempt 2`,
		"children":   `[[4,4],"ChildFailed"]`,
		"outside":    `EffectOutsideStep: the workflow made a send outside a step, after step "keep"; a replay would repeat it, so move it into a step`,
		"elapsed":    "true",
		"unawaited":  `InvalidWorkflow: the workflow ended without awaiting step "mail", which would never run`,
		"ignored":    "the workflow ended with an error that nothing has handled (Error at handler.ts:57: in a branch)",
		"caughtLate": `"caught"`,
		"fetch":      "EffectOutsideStep: the workflow made an HTTP call outside a step, before its first step",
		"timer":      "a timer was set outside a step, where a replay cannot repeat it; use w.sleep",
		"leftTimer":  "unharmed",
		"leftFetch":  "unharmed",
		"stuck":      "InvalidWorkflow: before its first step the workflow awaits something that is no step",
		"uuid":       "secure random values differ in a replay; make them inside a step",
		"nested":     `InvalidWorkflow: step "inner" was begun inside step "outer"`,
		"duration":   "InvalidWorkflow: before its first step: a duration must be a number of milliseconds",
		"slowStep":   "the sleep",
		"twoSteps":   `step "instant" lost a race before it could begin, because the steps of a job run one at a time; race the calls inside one step, or race children`,
		"fallback":   "the second",
		"inBackoff":  "fallback 1",
		"overtaken":  "[1,3,true]",
		"timeout":    `step "slow" failed: DeadlineExceeded: timed out after 30ms`,
		"until":      "true",
		"typed":      `["ship",2,"ada"]`,
		"retries":    `InvalidWorkflow: before its first step: step "s" has no option retries; it has attempts, timeout, backoff (handler.ts:`,
		"positional": `the options of signal "e" must be an object, such as { timeout: ... }, but are 500`,
		"noDay":      "an ISO 8601 date, but has 2031-02-30",
		"seconds":    "its date is 1970-01-",
		"shared":     "such as p-limit, other jobs share it; create it inside the workflow's function",
		"lostStep":   "went on after attempt 10",
		"classes":    `["Declined",true,true,false]`,
		"headers":    `{"retry-after":"3"}`,
		"allFail":    `child "a" failed: thrown; child "b" failed: thrown`,
		"date":       "a Date that no step has returned is a string",
		"noSupport":  "integrity is not supported in plugins",
		"bug":        `outside a step, after step "empty": TypeError at handler.ts:`,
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
	for body, want := range map[string]string{
		`{"a": 1,}`: "malformed JSON", "```json\r\n{}\r\n```": "in a Markdown code fence", `'{"a": 1}'`: "in quotes", "\xff\xfe{\x00}\x00": "in UTF-16",
	} {
		x.start(want, body)
		x.await(want, "InvalidWorkflow: before its first step: the job's input is "+want)
	}
	x.start("review", "")
	x.signal("review", "comment", "1")
	x.await("review", `signal "go on"`)
	for _, name := range []string{"approve", "go on", "go on"} {
		x.signal("review", name, "2")
	}
	x.await("review", `completed: ["comment 1","approve 2"]`)
	x.equal("undo steps", x.sent(), []string{"second", "first"})
}

func TestTypeScriptHandlersByType(t *testing.T) {
	x := newRig(t)
	source, err := filepath.Abs("../testdata/bytype-ts")
	x.check(err)
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q}]", compiled.Dir(), source)
	checkByType(x)
}

func TestATypeScriptInstanceDropsFunctionsBeforeItRunsOutOfMemory(t *testing.T) {
	x := newRig(t)
	source, err := filepath.Abs("../testdata/polling-ts")
	x.check(err)
	x.config += fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q, max_queue_readers: 1}]", compiled.Dir(), source)
	x.host()
	for i := range 300 { // 75 MiB, in an instance that should stay within 64
		x.start(fmt.Sprint(i), "256")
	}
	x.await("299", "waiting")
	x.equal("functions started in the first instance", functionsStarted(x, "299"), 300)
	x.equal("and after a replay", functionsStarted(x, "0"), 301)
}

func TestWarmTypeScriptInstances(t *testing.T) {
	t.Parallel()
	source, err := filepath.Abs("../testdata/spoiled-ts")
	if err != nil {
		t.Fatal(err)
	}
	checkWarmInstances(t, source)
	t.Run("unfinished work", func(t *testing.T) {
		x := spoiledHost(t, source, "queues: [{name: in, jobs: {}, retry: {initial: 1ms}}]", "instances: warm, max_queue_readers: 1")
		for left, isKept := range map[string]bool{"timer": false, "promise": false, "timeout": true, "interval": false} {
			_, err := x.Send(x.ctx, "in", broker.Outgoing{MessageID: left, Type: "leave", Body: []byte(left)})
			x.check(err)
			x.equal("kept with a "+left, string(x.await(left, "completed").Result), fmt.Sprint(isKept))
		}
	})
}
