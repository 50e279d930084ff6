package httpapi_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/model/workernote"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
)

const workerEntities = `queues: [{name: ordered, requires_session: on}, {name: reports, jobs: {}, max_message_size: 1KiB}]`

func (r *response) time(t *testing.T, path ...any) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339Nano, r.get(path...))
	must(t, err)
	return at
}

// settleBatch fills the lock tokens of a receive into items, and returns each item's outcome or error code.
func (x *rig) settleBatch(queue string, locked *response, items ...string) string {
	x.t.Helper()
	for i, item := range items {
		items[i] = fmt.Sprintf(`{"lock_token":%q,%s}`, locked.get("items", i, "lock_token"), item)
	}
	r := x.want(200, "POST /v1/queues/"+queue+"/settle", `{"items":[`+strings.Join(items, ",")+`]}`)
	for i := range items {
		if items[i] = r.get("items", i, "outcome"); strings.Contains(r.get("items", i), "error") {
			items[i] = r.get("items", i, "error", "code")
		}
	}
	return strings.Join(items, " ")
}

func TestAnIdempotencyWindowShortensTheHosts(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", workerEntities)
	brief := x.otherHost(httpapi.Options{IdempotencyWindow: time.Second})
	sends := []struct {
		host               *rig
		line, body, window string
	}{
		{x, "POST /v1/queues/shop/messages", "", "1s"},
		{x, "POST /v1/topics/shop-news/batch", `{"messages":[{}]}`, "1s"},
		{x, "POST /v1/queues/reports/jobs", "", "1s"},
		{brief, "POST /v1/queues/bank/messages", "", "1h"},
	}
	replayed := func(host *rig, line, body, window string) bool {
		return host.want(201, line, body, "Idempotency-Key: k", "Parley-Idempotency-Window: "+window).Header.Get("Idempotent-Replayed") != ""
	}
	replayed(x, "POST /v1/queues/shop-web/messages", "", "1h")
	for _, s := range sends {
		replayed(s.host, s.line, s.body, s.window)
	}
	for _, s := range sends {
		redistest.Eventually(t, s.line+" forgets the key", func() bool { return !replayed(s.host, s.line, s.body, s.window) })
	}
	if !replayed(x, "POST /v1/queues/shop-web/messages", "", "1h") {
		t.Error("a key was forgotten within its window")
	}
	x.rejects(422, "InvalidValue", "only with an Idempotency-Key", sends[0].line, "", "Parley-Idempotency-Window: 5m")
	x.rejects(422, "InvalidValue", "at least 1s", sends[0].line, "", "Idempotency-Key: k", "Parley-Idempotency-Window: 0s")
}

func TestAClientThatSendsAllBeforeItReadsGetsItsRejection(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	conn, err := net.Dial("tcp", x.listener.Addr().String())
	must(t, err)
	defer conn.Close()
	const size = 32 << 20 // more than the sockets buffer
	_, err = fmt.Fprintf(conn, "POST /v1/queues/shop/messages HTTP/1.1\r\nHost: h\r\nAuthorization: Bearer %s\r\nContent-Length: %d\r\n\r\n%s", x.token, size, make([]byte, size))
	must(t, err)
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	must(t, err)
	x.equal("status", response.Status, "413 Request Entity Too Large")
}

func TestAMessageOfABatchTakesADelay(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(201, "POST /v1/queues/shop/batch", `{"messages":[{"body":"later","delay":"1h"},{"body":"now"}]}`)
	x.equal("ready", x.want(200, "POST /v1/queues/shop/receive?max=2", "").column("body"), "now")
	x.rejects(422, "InvalidValue", "delay must be a duration", "POST /v1/queues/shop/batch", `{"messages":[{"delay":"soon"}]}`)
}

func TestAReceiveOfOneMessagePerGroup(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", workerEntities)
	for _, queue := range []string{"/v1/queues/shop", "/v1/queues/ordered"} {
		x.want(201, "POST "+queue+"/batch", `{"messages":[{"body":"a1","session_id":"a"},{"body":"a2","session_id":"a"},
			{"body":"b1","session_id":"b"},{"body":"c1","session_id":"c"}]}`)
		first := x.want(200, "POST "+queue+"/receive?max=2&one_per_group=true", "")
		rest := x.want(200, "POST "+queue+"/receive?max=9&one_per_group=true", "")
		x.equal(queue, first.column("body")+" "+rest.column("body"), "a1 b1 c1")
		if left := first.time(t, "items", 0, "locked_until").Sub(first.time(t, "time")); left <= 0 || left > 61*time.Second || first.get("are_jobs") == "true" {
			t.Errorf("the lock lasts %v, want up to a minute; are_jobs is %s", left, first.get("are_jobs"))
		}
	}
	x.rejects(422, "InvalidValue", "cannot also select", "POST /v1/queues/shop/receive?one_per_group=true&session=a", "")
}

func TestEachItemOfABatchIsSettledByItself(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", workerEntities)
	lock := func(queue string, n int) *response {
		x.want(201, "POST /v1/queues/"+queue+"/batch", `{"messages":[{}`+strings.Repeat(",{}", n-1)+`]}`)
		return x.want(200, "POST /v1/queues/"+queue+"/receive?max=100", "")
	}
	locked := lock("shop", 12)
	x.equal("outcomes", x.settleBatch("shop", locked,
		`"action":"complete"`, `"action":"abandon","description":"boom","delay":"1h"`, `"action":"postpone"`, `"action":"dead-letter","reason":"Bad"`,
		`"action":"defer"`, `"action":"release"`, `"action":"renew"`,
		`"action":"complete","result":"1"`, `"action":"complete","progress":"1"`, `"action":"release","description":"d"`, `"action":"renew","delay":"1s"`,
		`"action":"abandon","delay":"5"`,
	), "completed abandoned postponed dead_lettered deferred released renewed NotAJobQueue InvalidValue InvalidValue InvalidValue InvalidValue")
	x.equal("a repeat", x.settleBatch("shop", locked, `"action":"complete"`, `"action":"renew"`), "MessageLockLost MessageLockLost")

	jobs := lock("reports", 3)
	x.equal("are_jobs", jobs.get("are_jobs"), "true")
	x.equal("jobs", x.settleBatch("reports", jobs, `"action":"complete","result":"[1]"`, `"action":"renew","progress":"7"`,
		`"action":"complete","result":"`+strings.Repeat("x", 2000)+`"`), "completed renewed JobDataSizeExceeded")
	x.equal("result", x.want(200, "GET /v1/queues/reports/jobs/"+jobs.get("items", 0, "message_id"), "").get("result", 0), "1")
	x.equal("progress", x.want(200, "GET /v1/queues/reports/jobs/"+jobs.get("items", 1, "message_id"), "").get("progress"), "7")

	scoped := x.as(x.newToken("worker", api.RoleListen, "shop*"))
	x.equal("dead letters that would leave the scope", scoped.settleBatch("shop-dead", lock("shop-dead", 2), `"action":"dead-letter"`, `"action":"complete"`), "Forbidden completed")
}

func TestAPostponementCountsNothingAndHoldsItsSession(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(201, "POST /v1/queues/shop/messages", "")
	for n, request := range []string{`{"delay":"1ms"}`, `{"delay":"1ms"}`, `{"description":"busy"}`} { // max_delivery_count is 2
		m := x.want(200, "POST /v1/queues/shop/receive?wait=1m", "")
		x.equal(fmt.Sprint("delivery count ", n), m.column("delivery_count"), "1")
		x.equal("outcome", x.want(200, "POST /v1/queues/shop/locks/"+m.column("lock_token")+"/postpone", request).get("outcome"), "postponed")
	}
	waiting := x.want(200, "GET /v1/queues/shop/messages/1", "")
	x.equal("history", waiting.get("properties", "parley.postponements")+" "+waiting.get("last_error"), "3 RemoteUnavailable: busy")
	if backoff := waiting.time(t, "scheduled_time").Sub(waiting.time(t, "attempt_history", 2, "time")); backoff < 3*time.Second || backoff > 4*time.Second {
		t.Errorf("the third backoff is %v, want 4s less jitter", backoff)
	}

	// Messages that share their session's lock: its backoff begins when the last is settled.
	x.want(201, "POST /v1/queues/bank/batch", `{"messages":[{"session_id":"s"},{"session_id":"s"},{"session_id":"t"},{"session_id":"t"}]}`)
	all := x.want(200, "POST /v1/queues/bank/receive?max=4", "")
	const postpone, release = `"action":"postpone","delay":"1h"`, `"action":"release"`
	x.equal("outcomes", x.settleBatch("bank", all, postpone, release, release, postpone), "postponed released released postponed")
	x.equal("ready", x.want(200, "POST /v1/queues/bank/receive", "").get("items"), "[]")
	audit, err := x.admin.Audit(t.Context())
	if must(t, err); len(audit.Differences) > 0 {
		t.Errorf("the audit found %+v", audit.Differences)
	}
}

func TestWorkersAreListedWithTheirQueues(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", workerEntities)
	x.want(200, "POST /v1/queues/shop/receive", "") // no worker
	x.want(200, "POST /v1/queues/reports/receive?one_per_group=true", "", "User-Agent: node")
	x.want(200, "POST /v1/queues/reports/receive", "", "X-Parley-Worker: name=%20web%7C1:7&client=node/9&running=0")
	x.want(200, "POST /v1/queues/ordered/settle", `{"items":[{"lock_token":"x","action":"renew"}]}`, "X-Parley-Worker: name=%20web%7C1:7&client=node/9&running=2")
	var workers *response
	redistest.Eventually(t, "the workers", func() bool {
		workers = x.want(200, "GET /v1/workers", "")
		return strings.Contains(workers.get("items"), "ordered")
	})
	x.equal("clients", workers.column("client_version"), "node/9 node")
	first := x.want(200, "GET /v1/workers?limit=1", "")
	x.equal("first page", first.column("client_version"), "node/9")
	x.equal("second page", x.want(200, "GET /v1/workers?cursor="+first.get("next_cursor"), "").column("client_version"), "node")
	x.equal("name", workers.get("items", 0, "worker"), " web|1:7")
	x.equal("queues", workers.get("items", 0, "polled_queues", 0)+" "+workers.get("items", 0, "polled_queues", 1), "ordered reports")
	x.equal("running", workers.get("items", 0, "running"), "2")
	workers.time(t, "items", 1, "last_poll_time")
	x.want(201, "POST /v1/queues/ordered/messages", "", "Parley-Session-Id: s")
	x.equal("health", x.want(200, "GET /v1/queues/ordered", "").get("health"), "healthy")
}

func TestLocksAndAttemptsNameTheirWorker(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", workerEntities)
	x.want(201, "POST /v1/queues/reports/messages", "", "Parley-Message-Id: a")
	const worker, name = "X-Parley-Worker: name=vm:7", "vm:7 (token:root)"
	token := x.want(200, "POST /v1/queues/reports/receive?one_per_group=true", "", worker).get("items", 0, "lock_token")
	x.equal("holder", x.want(200, "GET /v1/queues/reports", "").get("holders", 0, "name"), name)
	x.want(200, "POST /v1/queues/reports/settle", `{"items":[{"lock_token":"`+token+`","action":"postpone"}]}`, worker)
	x.equal("attempt", x.want(200, "GET /v1/queues/reports/jobs/a", "").get("attempt_history", 0, "host"), name)
}

func TestAWorkerThatHasDiedOrLeft(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", workerEntities)
	await := func(want string) *response {
		t.Helper()
		var workers *response
		redistest.Eventually(t, "the workers "+want, func() bool {
			workers = x.want(200, "GET /v1/workers", "")
			return workers.column("client_version")+" "+workers.column("status") == want
		})
		return workers
	}
	longPoll := func(header string) net.Conn {
		conn, err := net.Dial("tcp", x.listener.Addr().String())
		must(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		_, err = fmt.Fprintf(conn, "POST /v1/queues/reports/receive?one_per_group=true&wait=1m HTTP/1.1\r\nHost: h\r\nAuthorization: Bearer %s\r\n%s\r\n\r\n", x.token, header)
		must(t, err)
		return conn
	}
	const tidy, renewal = "X-Parley-Worker: name=b&client=tidy&running=1", `{"items":[{"lock_token":"x","action":"renew"}]}`
	killed, older := longPoll("X-Parley-Worker: name=a&client=killed&running=0"), longPoll("User-Agent: older")
	blocked := longPoll(tidy)
	x.want(200, "POST /v1/queues/shop/settle", renewal) // no worker
	await("killed tidy older online online online")
	must(t, blocked.Close()) // its next renewal is not yet due
	must(t, killed.Close())
	must(t, older.Close())
	workers := await("killed tidy unresponsive online")
	x.equal("running", workers.get("items", 0, "running"), "null")
	x.equal("polled by", x.want(200, "GET /v1/queues/reports", "").get("polled_by"), `["b"]`)

	x.want(200, "DELETE /v1/queues/reports/worker", "", tidy)
	x.want(200, "POST /v1/queues/reports/settle", renewal, tidy) // as another host may report it late
	x.want(200, "POST /v1/queues/reports/settle", renewal, "X-Parley-Worker: name=a&client=back&running=1")
	if workers = await("back online"); !workers.time(t, "items", 0, "last_seen_time").After(workers.time(t, "items", 0, "last_poll_time")) {
		t.Errorf("a renewal does not count as seen: %s", workers.get())
	}
}

func TestAQueueNamesOnlyFiveWorkers(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	for i := range 250 {
		inclient.Store(x.client).NoteWorker(workernote.Note{Queue: "shop", Name: fmt.Sprint(i), IsPoll: true, Wait: time.Minute})
	}
	redistest.Eventually(t, "all workers", func() bool {
		workers, _ := x.admin.Workers(t.Context())
		return len(workers) == 250
	})
	q, err := x.admin.Queue(t.Context(), "shop")
	must(t, err)
	x.equal("names", fmt.Sprint(len(q.Workers)), "5")
}

func TestAWorkflowThatHasEndedKeepsItsStackTraces(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{LogStorage: 1 << 20})
	x.want(200, "POST /v1/apply", "queues: [{name: flows, jobs: {}, retry: {initial: 0s}}]")
	id := x.want(201, "POST /v1/queues/flows/jobs", "{}").get("id")
	const failure = `"result":{"call":1,"attempt":%d,"time":0,"failure":{"kind":"error","message":"boom","cause":"{\"message\":\"boom\",\"stack\":\"step.js:%[1]d\"}"}}`
	var token, stamp string
	for _, reply := range []string{
		`"calls":[{"kind":"step","name":"ship","number":2}]`, fmt.Sprintf(failure, 1), fmt.Sprintf(failure, 2),
		`"calls":[{"kind":"throw","data":"no","cause":"{\"message\":\"no\",\"stack\":\"flow.js:9\"}"}]`,
	} {
		if token == "" {
			tasks := x.want(200, "POST /v1/queues/flows/tasks?wait=1m", "")
			token, stamp = tasks.get("items", 0, "lock_token"), tasks.get("items", 0, "stamp")
		}
		task := x.want(200, "POST /v1/queues/flows/tasks/"+token, fmt.Sprintf(`{"stamp":%q,%s}`, stamp, reply))
		if stamp = task.get("stamp"); task.get("done") == "true" {
			token = ""
		}
	}
	job, err := x.admin.JobWithSteps(t.Context(), api.JobRef{Queue: "flows", ID: id})
	must(t, err)
	failures, err := x.admin.JobFailures(t.Context(), &job)
	must(t, err)
	got := job.Error.Code
	for _, f := range failures {
		got += " " + f.Stack
	}
	x.equal("stacks", got, "WorkflowFailed step.js:1 step.js:2 flow.js:9")
}

func TestAWorkersStackTraceIsKept(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{LogStorage: 1 << 20})
	x.want(200, "POST /v1/apply", workerEntities)
	x.want(201, "POST /v1/queues/reports/jobs", "{}")
	locked := x.want(200, "POST /v1/queues/reports/receive", "")
	x.settleBatch("reports", locked, `"action":"dead-letter","cause":"{\"message\":\"boom\",\"stack\":\"at charge (shop.js:7)\"}"`)
	if dead := x.want(200, "GET /v1/queues/reports/deadletters/1", "").get(); !strings.Contains(dead, "shop.js:7") {
		t.Errorf("no stack trace in %s", dead)
	}
}
