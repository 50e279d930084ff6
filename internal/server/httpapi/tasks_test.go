package httpapi_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"parley/api"
	"parley/internal/server/httpapi"
)

const twoSteps = `"calls":[{"kind":"step","name":"a"},{"kind":"step","name":"b"}]`

func newTaskRig(t *testing.T, jobs int) *rig {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `queues: [{name: shop-flows, jobs: {}}, {name: bank-flows, jobs: {}}]`)
	for i := range jobs {
		x.do("POST /v1/queues/shop-flows/jobs", "1", fmt.Sprint("Parley-Message-Id: j", i))
	}
	return x
}

func replyWith(stamp, fields string) string { return fmt.Sprintf(`{"stamp":%q,%s}`, stamp, fields) }

func TestARejectedReplyChangesNothingAndAnyHostTakesTheNext(t *testing.T) {
	x := newTaskRig(t, 1)
	token := x.newToken("worker", api.RoleListen, "shop*")
	worker, elsewhere := x.as(token), x.otherHost(httpapi.Options{}).as(token)
	first := worker.want(200, "POST /v1/queues/shop-flows/tasks", "")
	reply, old := "POST /v1/queues/shop-flows/tasks/"+first.get("items", 0, "lock_token"), first.get("items", 0, "stamp")
	stamp := elsewhere.want(200, reply, replyWith(old, twoSteps)).get("stamp")
	x.rejects(409, "JobStatusConflict", "stale", reply, replyWith(old, twoSteps))

	const result, send = `"result":{"call":1,"attempt":1,"time":1,`, `{"kind":"send","queue":"shop","message":{"body":"once"}}`
	for fields, words := range map[string]string{
		`"result":{"call":3,"attempt":1,"time":1}`: "not among the task's steps",
		`"result":{"call":1,"attempt":2,"time":1}`: "not among the task's steps",
		result + `"data":"{"}`:                     "must be JSON",
		result + `"failure":{"kind":"mismatch"}}`:  "kind of this failure",
		`"calls":[{"kind":"start"}]`:               "kind",
		`"calls":[{"kind":"step"}]`:                "name of a step",
		`"parallel":101`:                           "from 1 to 100",

		result + `"effects":[` + send + `,{"kind":"send","queue":"bank","message":{}}]}`:          "does not cover",
		result + `"effects":[{"kind":"signal","queue":"bank-flows","id":"x","name":"n"}]}`:        "does not cover",
		result + `"effects":[{"kind":"cancel","queue":"bank-flows","id":"x"}]}`:                   "does not cover",
		result + `"fed":true},"calls":[{"kind":"child","name":"c","queue":"bank-flows"}]`:         "does not cover",
		`"calls":[{"kind":"child","name":"c","queue":"bank-flows"},{"kind":"throw","data":"no"}]`: "does not cover",
	} {
		if r := worker.do(reply, replyWith(stamp, fields)); r.StatusCode/100 != 4 || !strings.Contains(r.text, words) {
			t.Errorf("%s: got %s, want an error with %q", fields, r.text, words)
		}
		x.equal("the stamp after "+fields, worker.want(200, reply, "{}").get("stamp"), stamp)
	}
	stamp = worker.want(200, reply, replyWith(stamp, result+`"effects":[`+send+`]}`)).get("stamp")
	x.equal("the sends while b runs", x.bodies("shop"), "once")
	last := replyWith(stamp, `"result":{"call":2,"attempt":1,"time":1,"fed":true},"calls":[{"kind":"return","data":"7"}]`)
	x.equal("done", elsewhere.want(200, reply, last).get("done"), "true")
	x.equal("the result", x.want(200, "GET /v1/queues/shop-flows/jobs/j0", "").get("result"), "7")
	x.equal("a repeat", worker.do(reply, last).get("code"), "MessageLockLost")
}

func TestAPlainReceiverNeverGetsAWorkflowTask(t *testing.T) {
	x := newTaskRig(t, 2)
	plain := x.want(200, "POST /v1/queues/shop-flows/receive", "").get("items", 0, "lock_token")
	x.rejects(422, "InvalidValue", "not that of a workflow task", "POST /v1/queues/shop-flows/tasks/"+plain, "{}")
	task := x.want(200, "POST /v1/queues/shop-flows/tasks", "").get("items", 0, "lock_token")
	x.want(200, "POST /v1/queues/shop-flows/locks/"+task+"/release", "")
	if r := x.do("POST /v1/queues/shop-flows/receive", ""); !strings.Contains(r.text, "has unfinished workflows") {
		t.Error(r.text)
	}
	x.equal("tasks of a plain queue", x.do("POST /v1/queues/shop/tasks", "").get("code"), "NotAJobQueue")
}

func TestAFailedDeliveryCostsEachRunningStepAnAttempt(t *testing.T) {
	x := newTaskRig(t, 1)
	task := x.want(200, "POST /v1/queues/shop-flows/tasks", "")
	x.want(200, "POST /v1/queues/shop-flows/tasks/"+task.get("items", 0, "lock_token"), replyWith(task.get("items", 0, "stamp"), twoSteps))
	for _, c := range []struct{ ending, body, parallel, want string }{
		{"release", "", "1", "1"},
		{"abandon", `{"delay":"0s"}`, "2", "2 1"},
		{"abandon", `{"delay":"0s"}`, "2", "3 2"},
		{"release", "", "2", "3 2"},
	} {
		x.want(200, "POST /v1/queues/shop-flows/locks/"+task.get("items", 0, "lock_token")+"/"+c.ending, c.body)
		task = x.want(200, "POST /v1/queues/shop-flows/tasks?wait=30s&parallel="+c.parallel, "")
		var attempts []string
		for i := range strings.Count(task.text, `"attempt"`) {
			attempts = append(attempts, task.get("items", 0, "steps", i, "attempt"))
		}
		x.equal("attempts after "+c.ending, strings.Join(attempts, " "), c.want)
	}
}

func TestAWorkflowsDeadLetterTakesProperties(t *testing.T) {
	x := newTaskRig(t, 4)
	failure := func(properties string) string {
		return fmt.Sprintf(`"failure":{"kind":"dead-letter","reason":"Fraud","properties":%q}`, properties)
	}
	inFirstStep := func(properties string) []string {
		return []string{twoSteps, `"result":{"call":1,"attempt":1,"time":1,` + failure(properties) + "}", `"result":{"call":2,"attempt":1,"time":1}`}
	}
	for i, c := range []struct {
		replies     []string
		field, want string
	}{
		{[]string{failure(`{"line":7}`)}, "properties", `"line":7`},
		{inFirstStep(`{"field":"<größe>"}`), "properties", "größe"},
		{inFirstStep(`{"parley.job":"x"}`), "description", "its properties were not set"},
		{[]string{failure(`[`)}, "description", "must be a JSON object"},
	} {
		task := x.want(200, "POST /v1/queues/shop-flows/tasks", "")
		stamp := task.get("items", 0, "stamp")
		for _, reply := range c.replies {
			stamp = x.want(200, "POST /v1/queues/shop-flows/tasks/"+task.get("items", 0, "lock_token"), replyWith(stamp, reply)).get("stamp")
		}
		if got := x.want(200, "GET /v1/queues/shop-flows/deadletters", "").get("items", i, c.field); !strings.Contains(got, c.want) {
			t.Errorf("dead letter %d has the %s %s, want %s", i, c.field, got, c.want)
		}
	}
}

func TestHistoriesComeInPages(t *testing.T) {
	x := newTaskRig(t, 14)
	x.want(200, "POST /v1/queues/shop-flows/tasks?max=12", "")
	first := x.want(200, "GET /v1/queues/shop-flows/histories", "")
	second := x.want(200, "GET /v1/queues/shop-flows/histories?cursor="+url.QueryEscape(first.get("next")), "")
	x.equal("histories", fmt.Sprint(strings.Count(first.text, `"seed"`), strings.Count(second.text, `"seed"`)), "10 2")
}

func TestReadersLearnThatTheEndOfAStepsOutputWasLost(t *testing.T) {
	x := newTaskRig(t, 1)
	task := x.want(200, "POST /v1/queues/shop-flows/tasks", "")
	token := task.get("items", 0, "lock_token")
	stamp := x.want(200, "POST /v1/queues/shop-flows/tasks/"+token, replyWith(task.get("items", 0, "stamp"), twoSteps)).get("stamp")
	for call := 1; call <= 2; call++ { // the second claims two chunks
		x.want(200, "POST /v1/queues/shop-flows/locks/"+token+"/output?sequence=1&step=s", "text")
		result := fmt.Sprintf(`"result":{"call":%d,"attempt":1,"time":1,"output":%[1]d}`, call)
		stamp = x.want(200, "POST /v1/queues/shop-flows/tasks/"+token, replyWith(stamp, result)).get("stamp")
	}
	x.equal("events", x.want(200, "GET /v1/queues/shop-flows/jobs/j0/output", "").column("type"), "attempt chunk attempt chunk truncated")
}

func TestADyingWorkerUsesOnlyTheAttemptsOfItsRunningSteps(t *testing.T) {
	const tasks = "POST /v1/queues/shop-flows/tasks"
	for name, c := range map[string]struct {
		attempts   int  // of each step; 0 is the queue's limit
		progresses bool // a step ends before each death but the first
		deaths     int
		want       string // the call and attempt of the next task's step; none for a dead letter
	}{
		"in one step":                 {deaths: 2},
		"in a step with more":         {attempts: 20, deaths: 3, want: "1 4"},
		"each time in the next steps": {progresses: true, deaths: 3, want: "5 2"},
	} {
		t.Run(name, func(t *testing.T) {
			x := newTaskRig(t, 1)
			x.want(200, "POST /v1/apply", `queues: [{name: shop-flows, jobs: {}, max_delivery_count: 2}]`)
			calls := strings.Repeat(fmt.Sprintf(`,{"kind":"step","name":"s","number":%d}`, c.attempts), 8)[1:]
			for death := range c.deaths {
				task := x.want(200, tasks+"?parallel=2", "")
				token, stamp := task.get("items", 0, "lock_token"), task.get("items", 0, "stamp")
				reply := func(fields string) {
					stamp = x.want(200, tasks+"/"+token, replyWith(stamp, `"parallel":2,`+fields)).get("stamp")
				}
				if death == 0 {
					reply(`"calls":[` + calls + `]`)
				} else if c.progresses {
					reply(fmt.Sprintf(`"result":{"call":%d,"attempt":2,"time":1,"fed":true}`, 2*death-1))
					reply(fmt.Sprintf(`"result":{"call":%d,"attempt":2,"time":1,"fed":true}`, 2*death))
				}
				x.want(200, "POST /v1/queues/shop-flows/locks/"+token+"/abandon", `{"delay":"0s"}`) // it counts as an expired lock does
			}
			if c.want == "" {
				x.equal("status", x.want(200, "GET /v1/queues/shop-flows/jobs/j0", "").get("status"), "failed")
				return
			}
			task := x.want(200, tasks, "")
			x.equal("the next step", task.get("items", 0, "steps", 0, "call")+" "+task.get("items", 0, "steps", 0, "attempt"), c.want)
		})
	}
}
