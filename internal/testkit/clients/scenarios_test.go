//go:build clients

package clients

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"

	"parley/internal/testkit/apitest"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

// scenarios is the one list that every client runs. -short leaves out the long ones, which start further servers or wait out a long poll.
var scenarios = []struct {
	name  string
	run   func(*session)
	long  bool
	alone bool // it needs quick handlers, which the other scenarios would starve of CPU time and of Python's GIL
}{
	{name: "non-ASCII, binary and 64-bit values", run: values},
	{name: "options of a send", run: sendOptions},
	{name: "topics and schedules", run: topicsAndSchedules},
	{name: "trace context", run: traceContext},
	{name: "attempt span", run: attemptSpan},
	{name: "settlements", run: settlements},
	{name: "batches of locks", run: lockBatches},
	{name: "encoded JSON", run: encodedJSON},
	{name: "session order", run: sessionOrder},
	{name: "jobs", run: jobs},
	{name: "job output", run: jobOutput},
	{name: "results that cannot be stored", run: badResults},
	{name: "errors", run: errorCodesArrive},
	{name: "fields and statuses of a newer build", run: newerHost},
	{name: "handlers outlive three lock periods", run: longHandlers},
	{name: "a cancelled handler that ignores it", run: cancelledHandler("ignore")},
	{name: "a cancelled handler that blocks", run: cancelledHandler("block")},
	{name: "revoked token", run: revokedToken},
	{name: "an outage longer than the lock", run: lostLock},
	{name: "disabled, deleted and recreated", run: operatedQueue},
	{name: "kill -9 of the host", run: killedHost},
	{name: "kill -9 of the worker", run: killedWorker},
	{name: "concurrent sends share a request", run: joinedSends},
	{name: "a proxy rejects the shared request", run: joinedSendsBehindAStrictProxy},
	{name: "only quick handlers prefetch", run: onlyQuickHandlersPrefetch, alone: true},
	{name: "a stuck handler gives up what is prefetched", run: stuckHandlerReleases, alone: true},
	{name: "a crash costs what is prefetched no attempt", run: crashWhilePrefetching, alone: true},
	{name: "SIGTERM", run: terminatedWorker},
	{name: "outbox", run: outbox},
	{name: "push signatures", run: pushSignatures},
	{name: "values and errors of children", run: childOutcomes, long: true},
	{name: "signals to a workflow", run: workflowSignals, long: true},
	{name: "a job kills its worker", run: crashingJobs(45), long: true},
	{name: "two jobs kill their worker", run: crashingJobs(45, 47), long: true},
	{name: "lost answers", run: lostAnswers, long: true},
	{name: "a job's waiters outlive a dead host", run: waitersOutliveTheHost, long: true},
}

const (
	foreign = "Müller 日本語 🎉 \u2028."
	forever = 3_600_000 // ms
)

var (
	largest  = object{"$int": "9223372036854775807"}
	smallest = object{"$int": "-9223372036854775808"}
	binary   = object{"$bytes": "AP+ACg=="}
)

func values(s *session) {
	s.define("")
	properties := object{"Größe": foreign, "max": largest, "min": smallest, "ratio": 0.5, "ok": true, "text": "12"}
	bodies := []any{object{"n": largest}, binary, object{"$bytes": "MTI="}, object{"$bytes": ""}, "12", "", foreign + "\x00", nil, []any{smallest, "9223372036854775807"}}
	for _, body := range bodies {
		s.do("send", object{"body": body, "options": object{"id": " " + foreign, "session_id": foreign, "properties": properties}})
	}
	s.contains("on the wire", s.stored("messages", "body", "content_type"), `{\"n\":9223372036854775807} application/json`)
	s.contains("on the wire", s.stored("messages", "properties"), `"max":9223372036854775807,"min":-9223372036854775808`)
	s.api("POST …/batch", text(object{"messages": []any{object{"session_id": foreign, "body": "[1]"}}}), nil)
	s.work(1)
	got := s.await(len(bodies)+1, "started")
	for i, body := range bodies {
		s.equal(fmt.Sprint("message ", i), []any{got[i].Body, got[i].ID, got[i].SessionID, got[i].Properties}, []any{body, " " + foreign, foreign, properties})
	}
	s.equal("JSON without a content type", []any{got[len(bodies)].Body}, "[[1]]")
	s.awaitEmpty()
}

func sendOptions(s *session) {
	s.define("")
	options := object{"id": "m", "type": "T", "content_type": "text/csv", "correlation_id": "c", "subject": "s", "reply_to": "r", "delay": forever, "idempotency_key": "Müller 日本"}
	first := s.do("send", object{"body": "a", "options": options})
	s.equal("a repeat", s.do("send", object{"body": "a", "options": options}), first)
	s.equal("fields", s.stored("messages", "message_id", "message_type", "content_type", "correlation_id", "subject", "reply_to", "status"), "m T text/csv c s r scheduled")
	s.fails("IdempotencyKeyReused", "", "send", object{"body": "b", "options": options})

	receipts := s.do("send_batch", object{"body": []any{object{"body": 1, "scheduled_time": "2100-01-01T02:00:00+02:00"}, object{"body": 2, "time_to_live": forever}}})
	s.equal("receipts", len(receipts.([]any)), 2)
	s.contains("times", s.stored("messages", "body", "scheduled_time"), "1 2100-01-01T00:00:00.000Z")
	s.contains("times", s.stored("messages", "body", "expires_at"), " 2 2")
	s.equal("an empty batch", s.do("send_batch", object{"body": []any{}}), "[]")
	s.fails("InvalidValue", "messages[1]", "send_batch", object{"body": []any{object{"body": 3}, object{"body": 4, "properties": object{"list": []int{}}}}})
	s.fails("Rejected", "no option dealy", "send", object{"body": 5, "options": object{"dealy": 1}})
	s.fails("Rejected", "delay must be", "send", object{"body": 6, "options": object{"delay": -1}})
	s.equal("stored", s.stored("messages", "body"), "a 1 2")
	s.fails("MessageNotFound", "", "cancel_scheduled", object{"body": object{"sequence_number": field(first, "sequence_number"), "message_id": "lost & gone"}})
	s.do("cancel_scheduled", object{"body": first})
	s.fails("MessageNotFound", "", "cancel_scheduled", object{"body": field(first, "sequence_number")})
	s.equal("after the cancel", s.stored("messages", "body"), "1 2")
}

func topicsAndSchedules(s *session) {
	topic := strings.ReplaceAll(s.queue, "/", "-")
	s.api("POST /v1/apply", "topics: [{name: "+topic+", subscriptions: [{name: all}]}]", nil)
	s.queue = topic + "/Subscriptions/all"
	s.do("send", object{"queue": topic, "body": "published"})
	s.work(1)
	s.equal("from the topic", s.await(1, "started")[0].Body, "published")

	options := object{"cron": "* * * * * *", "time_zone": "Europe/Stockholm", "properties": object{"n": largest}}
	schedule := s.do("set_schedule", object{"queue": topic, "name": topic, "body": "12", "options": options})
	s.equal("time zone", field(schedule, "time_zone"), "Europe/Stockholm")
	run := s.await(2, "started")[1]
	s.equal("from the schedule", []any{run.Body, run.Properties["n"]}, []any{"12", largest})
	options = object{"cron": "@daily", "overlap": "skip"}
	s.fails("InvalidValue", "is a topic", "set_schedule", object{"queue": topic, "name": topic, "body": "12", "options": options})
	s.do("delete_schedule", object{"name": topic})
	s.do("delete_schedule", object{"name": topic})
	var left struct{ Items []any }
	s.api("GET /v1/schedules?queue="+topic, "", &left)
	s.equal("schedules", len(left.Items), 0)
}

const (
	traceID     = "0af7651916cd43dd8448eb211c80319c"
	traceparent = "00-" + traceID + "-b7ad6b7169203331-01"
)

// attemptSpan compares the handler's active span with what the host exports.
func attemptSpan(s *session) {
	var exported atomic.Value
	exported.Store("")
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		exported.Store(exported.Load().(string) + string(body))
	}))
	s.t.Cleanup(collector.Close)
	s.ownHost("queues: [{name: "+s.queue+"}]", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT="+collector.URL,
		"OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/json", "OTEL_BSP_SCHEDULE_DELAY=10")
	s.do("send", object{"body": 1})
	s.work(1)
	span := regexp.MustCompile(`"spanId": *"(?i:` + s.await(1, "started")[0].SpanID + `)"[^{]*"name": *"process `)
	redistest.Eventually(s.t, "the handler's span to be that of its attempt", func() bool { return span.MatchString(exported.Load().(string)) })
}

func traceContext(s *session) {
	s.define("jobs: {}")
	s.do("send", object{"body": 1, "traceparent": traceparent})
	s.do("start_job", object{"body": 2, "traceparent": traceparent})
	s.do("send", object{"body": 3})
	s.work(1)
	got := s.await(3, "started")
	s.equal("trace ids", []any{got[0].TraceID, got[1].TraceID, got[2].TraceID}, []any{traceID, traceID, ""})
}

func outbox(s *session) {
	database := pgtest.Shared(s.t).NewDatabase(s.t, "SELECT 1").OwnerURL
	config := `databases: [{name: shop, url: "env:SHOP_DB", outbox: on}]` + "\nqueues: [{name: " + s.queue + "}]"
	file := filepath.Join(s.t.TempDir(), "parley.yaml")
	must(s.t, os.WriteFile(file, []byte(config), 0o600))
	namespace := apitest.NewNamespace(s.t, redistest.Shared(s.t).URL(), redistest.Namespace(s.t), "SHOP_DB="+database)
	namespace.Run("database", "migrate", "-f", file)
	s.use(namespace, namespace.Serve(anyPort+config))

	options := object{
		"id": "m", "session_id": foreign, "type": "T", "properties": object{"n": largest}, "delay": 1, "time_to_live": forever,
		"correlation_id": "c", "subject": "s", "reply_to": "r",
	}
	s.do("enqueue", object{"database": database, "name": "ROLLBACK", "body": "never"})
	bodies := []any{object{"n": largest}, binary, "'); --%s\x00"}
	s.work(1)
	for i, body := range bodies {
		s.do("enqueue", object{"database": database, "name": "COMMIT", "body": body, "options": options, "traceparent": traceparent, "baggage": "tenant=acme"})
		got := s.await(i+1, "started")[i]
		s.equal("baggage", got.Properties["baggage"], "tenant=acme")
		s.equal("message", []any{got.Body, got.ID, got.SessionID, got.Properties["n"], got.TraceID}, []any{body, "m", foreign, largest, traceID})
	}
	s.do("enqueue", object{"database": database, "name": "COMMIT", "body": "later", "options": object{"scheduled_time": "2100-01-01T00:00:00+00:00"}})
	redistest.Eventually(s.t, "only the scheduled message", func() bool { return s.stored("messages", "body", "status") == "later scheduled" })
}

func pushSignatures(s *session) {
	const current, next, wrong = "whsec_dGVzdHMgb25seSwgbmV2ZXIgZGVwbG95ZWQh", "dGhlIG5leHQga2V5IG9mIHRoZSB0ZXN0cw==", "whsec_d3Jvbmcga2V5"
	requests := make(chan object, 10)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		headers := object{}
		for name := range r.Header {
			headers[name] = r.Header.Get(name)
		}
		requests <- object{"headers": headers, "body": object{"$bytes": body}}
	}))
	defer receiver.Close()
	s.ownHost(fmt.Sprintf(`queues: [{name: %s}]
plugins: [{name: p, queue: %[1]s, secrets: {A: "env:KEY_A", B: "env:KEY_B"}, push: {url: %q, signing_secrets: [A, B]}}]`, s.queue, receiver.URL),
		"KEY_A="+current, "KEY_B="+next)
	s.do("send", object{"body": binary})
	redistest.Eventually(s.t, "the push request", func() bool { return len(requests) > 0 })
	request := <-requests
	headers := request["headers"].(object)
	verify := func(secret string, body any) object { return object{"name": secret, "headers": headers, "body": body} }
	s.do("verify", verify(current, request["body"]))
	s.do("verify", verify(next, request["body"]))
	s.fails("InvalidSignature", "matches", "verify", verify(wrong, request["body"]))
	s.fails("InvalidSignature", "matches", "verify", verify(current, "other"))
	s.fails("Rejected", "as received", "verify", verify(current, object{"parsed": true}))
	s.fails("Rejected", "base64", "verify", verify("", request["body"]))
	headers["Webhook-Signature"] = "v1,é v1, v1"
	s.fails("InvalidSignature", "matches", "verify", verify(current, request["body"]))
	for _, timestamp := range []string{"1700000000", "9999999999", "NaN"} {
		headers["Webhook-Timestamp"] = timestamp
		s.fails("InvalidSignature", "five minutes", "verify", verify(current, request["body"]))
	}
	delete(headers, "Webhook-Timestamp")
	s.fails("InvalidSignature", "no header", "verify", verify(current, request["body"]))
}

func settlements(s *session) {
	s.define("max_delivery_count: 2, retry: {initial: 0s}")
	for _, what := range []string{"throw", "dead-letter", "mislabel", "postpone", "complete"} {
		s.do("send", withProperties(what, 1, object{"do": what, "ms": 1}))
	}
	s.do("send", object{"body": "{", "options": object{"id": "malformed", "content_type": "application/json"}})
	s.work(4)
	s.awaitEmpty()
	attempts := map[string][]int{}
	for _, started := range s.events("started") {
		attempts[started.ID] = append(attempts[started.ID], started.Attempt)
	}
	s.equal("attempts", attempts, `{"complete":[1],"dead-letter":[1],"mislabel":[1],"postpone":[1,1,1],"throw":[1,2]}`)
	dead := s.stored("deadletters", "message_id", "reason", "description", "last_error")
	for _, want := range []string{"throw MaxDeliveryCountExceeded", "Error: no luck: größe", "dead-letter Hopeless it will never work", "malformed MalformedBody"} {
		s.contains("dead letters", dead, want)
	}
	s.contains("the properties of a dead letter", s.stored("deadletters", "properties"), `"field":"größe","line":7`)
	s.contains("dead letters", dead, "mislabel Hopeless why (its properties were not set: ReservedProperty")
	s.equal("reported errors", len(s.await(4, "error")), 4) // a worker may report one after it has settled
}

// encodedJSON has bodies without a content type, as the command line and plugins send them.
func encodedJSON(s *session) {
	s.define("max_delivery_count: 1")
	for id, body := range map[string]string{"marked": "\uFEFF{\"name\": \"é\"}", "windows": "{\"name\": \"caf\xe9\"}"} {
		s.do("send", object{"body": object{"$bytes": base64.StdEncoding.EncodeToString([]byte(body))}, "options": object{"id": id, "content_type": ""}})
	}
	s.work(1)
	s.awaitEmpty()
	s.equal("the body after a byte order mark", s.await(1, "started")[0].Body, `{"name":"é"}`)
	s.contains("dead letters", s.stored("deadletters", "message_id", "description"), "windows the body is JSON, but not in UTF-8")
}

func sessionOrder(s *session) {
	s.define("requires_session: on, retry: {initial: 0s}")
	var batch []any
	for i := range 60 {
		properties := object{"ms": (60 - i) % 7}
		if i == 4 {
			properties["do"] = "postpone"
		}
		batch = append(batch, object{"body": i, "id": fmt.Sprint(i), "session_id": fmt.Sprint(i % 6), "properties": properties})
	}
	s.do("send_batch", object{"body": batch})
	s.work(4)
	s.awaitEmpty()
	latest, busy, busiest := map[string]float64{}, map[string]string{}, 0
	for _, l := range s.driver.printed(s.t, func(l line) bool { return l.Queue == s.queue }) {
		if l.Event != "started" {
			delete(busy, l.ID)
			continue
		}
		for id, session := range busy {
			if session == l.SessionID && id != l.ID {
				s.t.Errorf("message %s started while %s of its session ran", l.ID, id)
			}
		}
		if l.Body.(float64) < latest[l.SessionID] {
			s.t.Errorf("message %s came after %v", l.ID, latest[l.SessionID])
		}
		if latest[l.SessionID] = l.Body.(float64); l.ID != "4" { // a handler that raises may print no end
			busy[l.ID] = l.SessionID
		}
		busiest = max(busiest, len(busy))
	}
	if s.equal("deliveries", len(s.events("started")), 62); busiest < 2 || busiest > 4 {
		s.t.Errorf("%d handlers ran at once, want 2 to 4", busiest)
	}
}

func jobs(s *session) {
	s.define("jobs: {}")
	const id = "a/b?c#d%e 日本"
	input := object{"n": largest, "text": foreign + "\u0085"}
	start := withProperties(id, input, object{"do": "progress", "ms": 2500, "Größe": foreign + "\x7f"})
	job := s.do("start_job", start)
	again := s.do("start_job", start)
	s.equal("a second start", []any{field(job, "duplicate"), field(again, "duplicate"), field(again, "uid"), field(again, "id")}, []any{false, true, field(job, "uid"), id})
	s.fails("JobTimeout", "has not ended", "result", object{"name": id, "options": object{"timeout": 10}})
	watched := s.begin("watch", object{"name": id})
	s.await(1, "state")
	s.work(4)
	s.equal("result", s.do("result", object{"name": id}), input)
	s.equal("the watch's error", watched().Code, "")
	var states []string
	for _, state := range s.events("state") {
		states = append(states, state.Status+text(state.Body))
	}
	s.contains("states", strings.Join(states, " "), `running{"step":1}`)
	s.equal("first and last state", states[0]+" "+states[len(states)-1], `queuednull completed{"step":2}`)
	s.equal("property", s.events("started")[0].Properties["Größe"], foreign+"\x7f")

	s.do("start_job", withProperties("slow", 1, object{"ms": forever}))
	s.await(2, "started")
	s.do("cancel", object{"name": "slow"})
	s.equal("interrupted", s.await(1, "interrupted")[0].ID, "slow")
	s.fails("JobCancelled", "", "result", object{"name": "slow"})

	s.do("start_job", withProperties("doomed", binary, object{"do": "dead-letter"}))
	s.fails("JobFailed", "Hopeless: it will never work", "result", object{"name": "doomed"})
	s.equal("binary input", s.events("started")[2].Body, binary)
	for _, body := range []string{"1", "2"} {
		s.do("start_job", object{"body": body, "options": object{"id": "draft", "debounce": map[string]int{"1": forever, "2": 1}[body]}})
	}
	s.equal("a debounced result that looks like a number", []any{s.do("result", object{"name": "draft"})}, `["2"]`)
	s.do("start_job", object{"body": 1, "options": object{"id": "urgent", "priority": 9, "delay": forever}})
	var urgent struct{ Priority int }
	s.api("GET …/jobs/urgent", "", &urgent)
	s.equal("its priority", urgent.Priority, 9)
	s.fails("Rejected", "from 1 to 10", "start_job", object{"body": 1, "options": object{"priority": 0}})
	s.fails("JobNotFound", "", "result", object{"name": "none"})
	for _, id := range []string{".", "..", "/"} {
		s.do("start_job", object{"body": 1, "options": object{"id": id, "delay": forever}})
		s.equal("the cancelled job", field(s.do("cancel", object{"name": id}), "id"), id)
	}
	s.fails("Rejected", "surrounding spaces", "start_job", withProperties("a ", 1, nil))
	s.equal("reported errors", s.events("error"), "[]")
}

func badResults(s *session) {
	s.define("jobs: {}, max_message_size: 1KiB")
	s.do("start_job", withProperties("function", 1, object{"do": "bad-result"}))
	s.do("start_job", withProperties("for the queue", 1, object{"do": "large-result", "size": 2000}))
	s.do("start_job", withProperties("for the host", 1, object{"do": "large-result", "size": 5 << 20}))
	s.do("start_job", withProperties("fine", 7, nil))
	s.work(4)
	s.fails("JobFailed", "InvalidResult", "result", object{"name": "function"})
	s.fails("JobFailed", "JobDataSizeExceeded", "result", object{"name": "for the queue"})
	s.fails("JobFailed", "JobDataSizeExceeded", "result", object{"name": "for the host"})
	s.equal("result", s.do("result", object{"name": "fine"}), 7)
	s.equal("deliveries", len(s.events("started")), 4)
}

// workflowSignals loses the answer to the first signal, whose retry must not count as the second.
func workflowSignals(s *session) {
	source := filepath.Join(s.t.TempDir(), "handler.ts")
	must(s.t, os.WriteFile(source, []byte(`import { workflow } from "parley";
export default workflow(async (w) => [await w.signal("go on"), await w.signal("go on")]);`), 0o600))
	s.ownHost(fmt.Sprintf("queues: [{name: %s, jobs: {}}]\nplugins: [{name: p, queue: %[1]s, source: %q}]", s.queue, filepath.Dir(source)))
	var lost atomic.Bool
	s.behindProxy(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		if strings.Contains(r.URL.Path, "/signals/") && !lost.Swap(true) {
			host.ServeHTTP(httptest.NewRecorder(), r)
			panic(http.ErrAbortHandler)
		}
		host.ServeHTTP(w, r)
	})
	s.do("start_job", withProperties("w", 1, nil))
	watched := s.begin("watch", object{"name": "w"})
	s.driver.await(s.t, 1, "the status waiting", func(l line) bool { return l.Queue == s.queue && l.Status == "waiting" })
	s.do("signal", object{"name": "w", "signal": "go on", "body": foreign})
	s.do("signal", object{"name": "w", "signal": "go on"})
	s.equal("result and the watch's error", []any{s.do("result", object{"name": "w"}), watched().Code}, []any{[]any{foreign, true}, ""})
	s.fails("JobStatusConflict", "", "signal", object{"name": "w", "signal": "go on"})

	lost.Store(false)
	first := s.do("start_and_signal", object{"name": "w", "signal": "go on", "body": foreign})
	second := s.do("start_and_signal", object{"name": "w", "signal": "go on"})
	s.equal("duplicate", []any{field(first, "duplicate"), field(second, "duplicate")}, []any{false, true})
	s.equal("result of the second job", s.do("result", object{"name": "w"}), []any{foreign, true})
}
