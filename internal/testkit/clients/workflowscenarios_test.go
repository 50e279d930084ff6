//go:build clients

package clients

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// runtimes names the queue of each place where a workflow can run.
var runtimes = []string{"native", "go", "typescript", "node", "python", "asyncio"}

// workflowScenarios is the one list that every runtime passes. The workflows are in testdata/workflows and clients/python/tests/flows.py.
var workflowScenarios = map[string]func(flowJob){
	"values": func(j flowJob) {
		for i, value := range []string{`"12345"`, `9223372036854775807`, `{"a":[null,0.5,"日本語 🎉"]}`, `false`, `""`} {
			j.sub(fmt.Sprint(i)).start("echo", value).returns(value)
		}
	},
	"Latin-1": func(j flowJob) {
		j.sub("text").start("hex", "a;\xe9").returns(`"613be9fc"`)
		j.sub("json").start("echo", "{\"a\": \"\xe9\"}").ends("failed", "InvalidWorkflow", "not in UTF-8")
		j.sub("signal").start("review", "null").post("signals/approve", "\"\xe9\"").ends("failed", "not in UTF-8")
	},
	"many steps": func(j flowJob) { j.start("count", "70").returns("2485") },
	"attempts beyond the queue's limit": func(j flowJob) {
		j.start("retry", "5").returns(`"done"`).noted("attempt 4")
	},
	"too few attempts": func(j flowJob) { j.start("retry", "3").returns(`"StepFailed"`).noted() },
	"a step without attempts parks the job": func(j flowJob) {
		j.start("retry", "0").ends("failed", "MaxDeliveryCountExceeded", "outage").noted()
	},
	"a fatal step is undone": func(j flowJob) {
		j.start("order", "true").ends("failed", "WorkflowFailed", "no funds").noted("reserve", "refund", "release")
	},
	"a cancel is undone": func(j flowJob) {
		j.start("order", "false").noted("reserve", "charge").post("cancel", "")
		j.ends("cancelled").noted("reserve", "charge", "refund", "release")
	},
	"sleeps and timeouts": func(j flowJob) { j.start("timers", "null").returns("true") },
	"the loser of a race takes no signal": func(j flowJob) {
		j.start("review", "null").post("signals/comment", `"a"`).post("signals/comment", `"b"`).noted("a", "b")
		j.post("signals/approve", `"ada"`).returns(`"ada"`)
	},
	"a step signals and cancels": func(j flowJob) {
		review, order := j.sub("review").start("review", "null"), j.sub("order").start("order", "false")
		j.start("steer", fmt.Sprintf("%q", j.queue)).returns("null")
		review.returns(`"a step"`)
		order.ends("cancelled")
	},
	"children in every runtime": func(j flowJob) {
		j.start("parent", text(object{"queues": runtimes, "type": "echo", "input": "007"})).returns(fromEveryRuntime("007"))
	},
	"failed children in every runtime": func(j flowJob) {
		j.start("parent", text(object{"queues": runtimes, "type": "order", "input": true})).returns(fromEveryRuntime("ChildFailed declined"))
	},
	"restart": func(j flowJob) { j.start("countdown", "2").returns(`"countdown"`).noted("2", "1", "0") },
	replayScenario: func(j flowJob) {
		drawn := j.notes()[0]
		j.post("signals/go", "").returns(fmt.Sprintf("%q", drawn)).noted(drawn)
		j.contains("changed", strings.ToLower(drawn), "true")
	},
	"a step inside a step": func(j flowJob) { j.start("nested", "null").ends("failed", "InvalidWorkflow", "inside") },
	"an operator supplies a result that is no JSON": func(j flowJob) {
		j.start("nan", "null").ends("failed", "InvalidResult", "The step's body ran, and its calls", "--result JSON")
		j.post("step-result", "0.5").ends("failed", "InvalidResult", "again", "rolled back (sends to", "notes")
		unconfirmed, err := http.DefaultClient.Do(j.host.Request("POST /v1/queues/"+j.queue+"/jobs/"+url.PathEscape(j.id)+"/step-result", "0.5"))
		must(j.t, err)
		defer unconfirmed.Body.Close()
		j.contains("without force", unconfirmed.Status, "409")
		j.post("step-result?force=true", "0.5").awaitStatus("completed") // a step that ran again would park it again
	},
	"dialogs": func(j flowJob) {
		const heard = `["a 100% offer 7","timeout","due","due","DEFAULT ff0a","a b",`
		j.sub("error").start("haggle", `"error"`).returns(heard + `"42 13","42 13"]`)
		j.sub("end").start("haggle", `"end"`).returns(heard + `"0 0","0 0"]`)
		j.start("haggle", `"wait"`).noted("waits").post("cancel", "").ends("cancelled").noted("waits", "compensated")
	},
	"dialogs with an unread Error": func(j flowJob) {
		j.sub("ends").start("unread", `"end"`).returns("42")
		for _, ending := range []string{"return", "restart"} {
			j.sub(ending).start("unread", `"`+ending+`"`).ends("failed", "error 42").noted("rejected", "release")
		}
	},
	"drained signals": drainedSignals,
	"an unknown type": func(j flowJob) {
		j.start("other", "null").ends("failed", "UnknownMessageType", "count, countdown, digest")
	},
}

// replayScenario has a job that began in an earlier process.
const replayScenario = "a replay has the same time and random numbers"

func fromEveryRuntime(result string) string {
	return text(slices.Repeat([]string{result}, len(runtimes)))
}
