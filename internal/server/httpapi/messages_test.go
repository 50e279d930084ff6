package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
)

func TestHeadersDescribeTheMessage(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const queue, parent = "/v1/queues/shop%2Feu$1", "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	sent := x.want(201, "POST "+queue+"/messages", "\xff\x00", "Content-Type: image/png", "Parley-Message-Id: m1", "Parley-Session-Id: s1", "Parley-Subject: hello",
		`Parley-Properties: {"Size":7,"rush":true}`, "Parley-Property-Region: north", "Parley-Delay: 1h", "parley-ttl: 2h", "traceparent: "+parent)
	x.equal("receipt", sent.text, `{"sequence_number":1,"message_id":"m1"}`+"\n")
	m := x.want(200, "GET "+queue+"/messages/1", "")
	for field, want := range map[string]string{
		"body_base64": "/wA=", "content_type": "image/png", "session_id": "s1", "subject": "hello", "status": "scheduled",
		"properties": `{"Size":7,"region":"north","rush":true,"traceparent":"` + parent + `"}`,
	} {
		x.equal(field, m.get(field), want)
	}
	x.equal("cancel", x.want(200, "POST "+queue+"/messages/1/cancel", "").get("outcome"), "cancelled")
	x.want(201, "POST "+queue+"/messages", "")
	x.want(201, "POST /v1/topics/shop-news/messages", "big", `Parley-Properties: {"size":7}`)
	x.want(201, "POST /v1/topics/shop-news/messages", "small", `Parley-Properties: {"size":1}`)
	x.equal("filtered subscription", x.bodies("shop-news%2Fsubscriptions%2Fbig"), "big")
}

func TestBadRequestsNameTheirCause(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const send = "POST /v1/queues/shop/messages"
	x.rejects(422, "InvalidValue", `did you mean "Parley-Delay"`, send, "a", "Parley-Dealy: 5s")
	x.rejects(422, "InvalidValue", "Parley-Delay must be a duration", send, "a", "Parley-Delay: 5")
	x.rejects(422, "InvalidValue", "repeated", send, "a", "Parley-Subject: a", "Parley-Subject: b")
	x.rejects(422, "InvalidValue", "twice", send, "a", "Parley-Property-A: 1", `Parley-Properties: {"a":1}`)
	x.rejects(422, "ReservedProperty", "parley.uid", send, "a", "Parley-Property-Parley.uid: 1")
	x.rejects(422, "InvalidValue", "Idempotency-Key", send, "a", "Idempotency-Key: "+strings.Repeat("k", 256))
	x.rejects(415, "UnsupportedEncoding", "uncompressed", send, "a", "Content-Encoding: gzip")
	x.rejects(413, "MessageSizeExceeded", "max_message_size", send, strings.Repeat("a", 300<<10))
	x.rejects(422, "InvalidValue", "query.dryrun", "POST /v1/queues/shop/purge?dryrun=true", "")
	x.rejects(422, "InvalidValue", "query.wait", "POST /v1/queues/shop/receive?wait=20", "")
	x.rejects(422, "InvalidValue", "at most 5m", "POST /v1/queues/shop/receive?wait=1h", "")
	x.rejects(422, "InvalidValue", "sequence number", "GET /v1/queues/shop/messages/one", "")
	x.rejects(422, "InvalidValue", "cursor", "GET /v1/queues/shop/messages?cursor=abcd", "")
	x.rejects(422, "InvalidValue", "body.reasn", "POST /v1/queues/shop/locks/x/dead-letter", `{"reasn":"a"}`)
	x.rejects(400, "InvalidValue", "body", "PUT /v1/queues/shop/status", `{`)
	x.rejects(404, "RouteNotFound", "%2F", "POST /v1/queues/shop/eu/messages", "")
	x.equal("Allow", x.rejects(405, "MethodNotAllowed", "", "PUT /v1/queues/shop/messages", "").Header.Get("Allow"), "GET, POST")
	x.want(201, "POST /v1/queues/shop-small/messages", strings.Repeat("a", 600))
	x.equal("Retry-After", x.rejects(429, "QuotaExceeded", "full", "POST /v1/queues/shop-small/messages", strings.Repeat("a", 600)).Header.Get("Retry-After"), "5")
	x.want(200, "PUT /v1/queues/shop/status", `{"status":"send_disabled"}`)
	x.equal("number", x.rejects(409, "QueueDisabled", "send_disabled", send, "a").get("number"), "9617")
	x.equal("stored", x.bodies("shop"), "")
}

func TestAnIdempotencyKeyHoldsAcrossHosts(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	other := x.otherHost(httpapi.Options{})
	for line, body := range map[string]string{
		"POST /v1/queues/shop/messages": "a", "POST /v1/topics/shop-news/messages": "a", "POST /v1/queues/bank/batch": `{"messages":[{"body":"a"},{"body":"b"}]}`,
	} {
		first, again := x.want(201, line, body, "Idempotency-Key: k"), other.want(201, line, body, `Idempotency-Key: "k"`)
		x.equal("the repeat", again.text, strings.Replace(first.text, `"replayed":false`, `"replayed":true`, 1))
		x.equal("Idempotent-Replayed", first.Header.Get("Idempotent-Replayed")+","+again.Header.Get("Idempotent-Replayed"), ",true")
		other.rejects(422, "IdempotencyKeyReused", "new key", line, strings.Replace(body, `a"`, `c"`, 1)+" ", "Idempotency-Key: k")
	}
	x.equal("stored", x.bodies("shop")+"|"+x.bodies("shop-news%2FSubscriptions%2Fall")+"|"+x.bodies("bank"), "a|a|a b")
}

func TestABatchIsStoredWholeOrNotAtAll(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const batch = "POST /v1/queues/shop/batch"
	x.rejects(422, "InvalidValue", "messages[1]", batch, `{"messages":[{"body":"a"},{"bdy":"b"}]}`)
	x.rejects(413, "MessageSizeExceeded", "", batch, `{"messages":[{"body":"a"},{"body":"`+strings.Repeat("b", 300<<10)+`"}]}`)
	x.rejects(413, "MessageSizeExceeded", "split", batch, `{"messages":[{}`+strings.Repeat(",{}", 1000)+`]}`)
	x.rejects(422, "InvalidValue", "does not apply", batch, `{"messages":[{}]}`, "Parley-Delay: 5s")
	x.rejects(422, "InvalidValue", "messages", batch, `[{"body":"a"}]`)
	x.equal("second receipt", x.want(201, batch, `{"messages":[{"body":"a"},{"body_base64":"Yg=="}]}`).get("receipts", 1, "sequence_number"), "2")
	x.equal("stored", x.bodies("shop"), "a b")
}

func TestReceiveAndSettle(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.equal("an empty queue", x.want(200, "POST /v1/queues/bank/receive", "").text, `{"items":[]}`+"\n")
	polled := make(chan *response)
	go func() { polled <- x.want(200, "POST /v1/queues/shop/receive?wait=1m", "") }()
	x.awaitPoll("shop")
	x.want(201, "POST /v1/queues/shop/messages", "a")
	m := <-polled
	settle := func(action, body, outcome string) {
		t.Helper()
		x.equal(action, x.want(200, "POST /v1/queues/shop/locks/"+m.get("items", 0, "lock_token")+"/"+action, body).get("outcome"), outcome)
	}
	receive := func(query, deliveries string) {
		t.Helper()
		m = x.want(200, "POST /v1/queues/shop/receive?wait=1m"+query, "")
		x.equal("delivery_count", m.column("delivery_count"), deliveries)
	}
	settle("renew", "", "renewed")
	settle("release", "", "released")
	receive("", "1")
	settle("abandon", `{"delay":"0s","properties":{"tries":1}}`, "abandoned")
	x.rejects(409, "MessageLockLost", "", "POST /v1/queues/shop/locks/"+m.get("items", 0, "lock_token")+"/complete", "")
	receive("", "2")
	x.equal("changed properties", m.column("properties"), `{"tries":1}`)
	settle("defer", "", "deferred")
	receive("&sequence_number=1", "2")
	settle("complete", "", "completed")
	x.equal("left", x.bodies("shop"), "")

	x.want(201, "POST /v1/queues/shop/messages", "bad")
	receive("", "1")
	settle("dead-letter", `{"properties":{"line":7}}`, "dead_lettered")
	x.equal("the dead letter's properties", x.want(200, "GET /v1/queues/shop/deadletters", "").column("properties"), `{"line":7}`)

	number := x.want(201, "POST /v1/queues/shop/messages", "waits", `Parley-Properties: {"old":1}`).get("sequence_number")
	x.want(200, "POST /v1/queues/shop/messages/"+number+"/dead-letter", `{"properties":{"line":8},"remove_properties":["old"]}`)
	x.equal("those of one that waited", x.want(200, "GET /v1/queues/shop/deadletters", "").get("items", 1, "properties"), `{"line":8}`)
}

func TestListsPageByCursor(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	for i := range 5 {
		x.deadLetter("shop", fmt.Sprint(i), "Bad")
	}
	for _, c := range []struct{ path, field string }{
		{"/v1/queues", "queue"},
		{"/v1/queues/shop/deadletters", "body"},
		{"/v1/queues/shop%2F$DeadLetterQueue/messages", "body"},
		{"/v1/events", "id"},
		{"/v1/definitions/service", "name"},
	} {
		var pages []string
		for cursor := ""; cursor != "null"; {
			page := x.want(200, "GET "+c.path+"?limit=2&cursor="+cursor, "")
			pages, cursor = append(pages, page.column(c.field)), page.get("next_cursor")
		}
		if x.equal(c.path, strings.Join(pages, " "), x.want(200, "GET "+c.path, "").column(c.field)); len(pages) < 2 {
			t.Errorf("%s has the pages %q", c.path, pages)
		}
	}
}

func TestDeadLettersAreSearchedEditedAndResubmitted(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const dead = "/v1/queues/shop/deadletters"
	for i := range 6 {
		x.deadLetter("shop", fmt.Sprint(i), []string{"Even", "Odd"}[i%2])
	}
	x.equal("search", x.want(200, "GET "+dead+"?where=DeadLetterReason%3D@r&param=r%3DOdd", "").column("body"), "1 3 5")
	x.want(200, "POST "+dead+"/2/edit", `{"body":"fixed","subject":"s","properties":{"n":1}}`)
	x.rejects(409, "Resubmitted", "", "POST "+dead+"/2/edit", `{"body":"again"}`)
	x.want(200, "POST "+dead+"/4/resubmit", "")
	x.rejects(409, "Resubmitted", "", "POST "+dead+"/4/resubmit", "")

	groups := x.want(200, "GET "+dead+"/groups", "")
	x.equal("largest group", groups.get("groups", 0, "reason"), "Even")
	start := "POST /v1/queues/shop/resubmit-jobs?group=" + groups.get("groups", 0, "dead_letter_group")
	x.equal("dry run", x.want(200, start+"&dry_run=true", "").get("dead_letters"), "3")
	job := x.want(202, start+"&rate=1&wait=0s", "")
	x.equal("moved by the first request", job.get("resubmitted"), "1")
	x.equal("jobs", x.want(200, "GET /v1/queues/shop/resubmit-jobs", "").column("client"), "token:root")
	resume := "POST /v1/queues/shop/resubmit-jobs/" + job.get("job") + "/resume"
	x.equal("moved in all", x.otherHost(httpapi.Options{}).want(200, resume, "").get("resubmitted"), "3")
	x.rejects(404, "JobNotFound", "finished", resume, "")
	x.equal("queue", x.bodies("shop"), "fixed 3 0 2 4")
	x.equal("purged", x.want(200, "POST "+dead+"/purge?where=DeadLetterReason%3D'Odd'", "").get("messages"), "1")
}

func TestDialogsAndTimers(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	handle := x.want(201, "POST /v1/dialogs", `{"from":"//shop/Web","to":"//shop/Stock","lifetime":"1h"}`).get("conversation_handle")
	dialog := "/v1/dialogs/" + handle
	x.rejects(422, "InvalidValue", "not to dialogs", "POST "+dialog+"/messages", "a", "Idempotency-Key: k")
	x.want(201, "POST "+dialog+"/messages", "a")
	x.equal("delivered", x.bodies("shop-stock"), "a")
	x.rejects(422, "InvalidValue", "after or cron", "PUT "+dialog+"/timer", "{}")
	x.want(200, "PUT "+dialog+"/timer", `{"after":"30m"}`)
	x.equal("cancelled timer", x.want(200, "DELETE "+dialog+"/timer", "").get("timer_due"), "null")
	x.want(200, "PUT "+dialog+"/timer", `{"after":"1ms"}`)
	timer := x.want(200, "POST /v1/queues/shop-web/receive?wait=1m&conversation="+handle, "")
	x.equal("timer", timer.column("message_type"), "http://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer")
	x.want(200, "POST /v1/queues/shop-web/locks/"+timer.column("lock_token")+"/complete", "")
	x.want(200, "POST "+dialog+"/end", "")
	x.equal("state", x.want(200, "GET /v1/dialogs?queue=shop-web", "").column("state"), "DO")
}

func TestAReceiverChangesTheTimerOfTheConversationThatItHolds(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	begin := func() (timer, lock string) {
		timer = "/v1/dialogs/" + x.want(201, "POST /v1/dialogs", `{"from":"//shop/Web","to":"//shop/Stock"}`).get("conversation_handle") + "/timer"
		x.want(200, "PUT "+timer, `{"after":"1ms"}`)
		return timer, x.want(200, "POST /v1/queues/shop-web/receive?wait=1m", "").column("lock_token")
	}
	stored := func() int {
		return len(strings.Fields(x.want(200, "GET /v1/queues/shop-web/messages", "").column("sequence_number")))
	}
	timer, lock := begin()
	_, otherLock := begin()
	x.rejects(409, "GroupLocked", "pass its lock_token", "DELETE "+timer+"?lock_token="+otherLock, "")
	x.want(200, "PUT "+timer+"?lock_token="+lock, `{"after":"1ms"}`)
	redistest.Eventually(t, "a firing behind the held message", func() bool {
		x.want(200, "POST /v1/queues/shop-web/receive?wait=10ms", "") // no host fires timers here
		return stored() == 3
	})
	x.want(200, "DELETE "+timer+"?lock_token="+lock, "")
	x.want(200, "POST /v1/queues/shop-web/locks/"+lock+"/complete", "")
	if left := stored(); left != 1 {
		t.Errorf("%d messages are left, want only that of the other conversation", left)
	}
	x.rejects(409, "MessageLockLost", "lock", "DELETE "+timer+"?lock_token="+lock, "")
}

func TestACallWaitsForTheReply(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const call = "POST /v1/calls?from=//shop/Web&to=//shop/Stock"
	// target answers the next request on shop-stock, and ignores the end of earlier dialogs.
	target := func(route, body string) {
		for {
			got, err := x.client.Receive(t.Context(), api.ReceiveRequest{Path: "shop-stock", Wait: time.Minute})
			if err != nil || len(got) == 0 || x.client.Complete(t.Context(), got[0]) != nil {
				t.Errorf("the target got %v, %v", got, err)
				return
			}
			if got[0].MessageType == "DEFAULT" {
				if r := x.do("POST /v1/dialogs/"+got[0].ConversationHandle+route, body); r.StatusCode >= 300 {
					t.Errorf("the target's answer failed: %s", r.text)
				}
				return
			}
		}
	}
	answered := func(route, body string, check func()) {
		done := make(chan struct{})
		go func() {
			defer close(done)
			target(route, body)
		}()
		check()
		<-done
	}
	answered("/messages", "in stock", func() { x.equal("reply", x.want(200, call, "a").get("body"), "in stock") })
	answered("/end", "", func() { x.want(204, call, "a") })
	answered("/end", `{"error_code":7,"description":"sold out"}`, func() { x.rejects(502, "CallFailed", "error 7 from //shop/Stock: sold out", call, "a") })
	x.rejects(504, "CallTimeout", "may still be handled", call+"&wait=10ms", "a")
	target("/messages", "too late") // it must succeed, or the request would become a poison message
	x.equal("left for the caller", x.bodies("shop-web"), "")
}

func TestApplyTakesAProjectsOwnFile(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const project = `queues: [{name: orders, jobs: {history: {database: shop}}}]
host: {redis_password_file: missing.txt, trusted_keys: [missing.pub], api: {tls_cert: missing.pem, tls_key: missing.key}}
plugins: [{name: p, source: ./missing, queue: orders, capabilities: ["database:shop"], secrets: {KEY: "file:missing"}}]
webhooks: [{name: w, provider: github, secret: "env:NOT_SET", queue: orders}]
databases: [{name: shop, url: "env:NOT_SET"}]`
	for _, route := range []string{"POST /v1/plan", "POST /v1/apply"} {
		got := x.want(200, route, project)
		x.equal(route, got.get("changes", 0, "action")+" "+got.get("changes", 0, "name"), "create orders")
		for i, want := range []string{
			"request:2: the key host is not", "request:3: the key plugins is not", "request:4: the key webhooks is not",
			"request:5: the key databases is not", `queue "orders" keeps its history in database shop, which this host lacks`,
		} {
			if warning := got.get("warnings", i); !strings.HasPrefix(warning, want) {
				t.Errorf("%s: warning %d is %q, want %q", route, i, warning, want)
			}
		}
	}
	x.equal("the history", x.want(200, "GET /v1/queues/orders", "").get("jobs", "history_database"), "shop")
	x.want(404, "POST /hooks/w", "")
	if warning := x.want(200, "POST /v1/plan", "<<: {host: {cache: cache}}\nqueues: []").get("warnings", 0); !strings.Contains(warning, "the key host") {
		t.Errorf("a merged key got the warning %q", warning)
	}
}

func TestApplyTakesOnlyEntities(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	for document, words := range map[string]string{
		"plugins: [{name: p, source: ./p, queue: shop}]":                             "no entities",
		"plugins: [{name: p, queue: shop, top: 0}]\nqueues: []":                      "top must be",
		"message_types: [{name: t, validation: json_schema, schemas: [order.json]}]": "never reads",
		"namespace: other\nqueues: []":                                               `namespace "other"`,
		"queues: [{name: q, max_delivery: 1}]":                                       "request:1",
		"":                                                                           "no entities",
	} {
		x.rejects(422, "InvalidValue", words, "POST /v1/apply", document)
	}
	x.rejects(422, "InvalidValue", "needs the key name", "POST /v1/apply?prune=true", "queues: []")
	const document = `{"name": "team", "queues": [{"name": "new"}]}`
	x.equal("plan", x.want(200, "POST /v1/plan", document).get("changes", 0, "action"), "create")
	x.want(404, "GET /v1/queues/new", "")
	x.want(200, "POST /v1/apply", document)
	x.want(201, "POST /v1/queues/new/messages", "a")
	x.equal("removal", x.want(200, "POST /v1/plan?prune=true", "name: team\nqueues: []").get("removals"), `[{"kind":"queue","messages":1,"name":"new"}]`)
	x.want(200, "POST /v1/apply?prune=true", "name: team\nqueues: []")
	x.want(404, "GET /v1/queues/new", "")
	x.want(200, "GET /v1/queues/shop", "")
}

func TestSessionState(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const state = "/v1/queues/shop/sessions/a%2Fb/state"
	x.want(200, "PUT "+state+"/k", "v")
	x.equal("sessions", x.want(200, "GET /v1/queues/shop/sessions", "").column("session_id"), "a/b")
	x.equal("value", x.want(200, "GET "+state, "").column("state_value"), "v")
	x.want(200, "DELETE "+state, "")
	x.equal("cleared", x.want(200, "GET "+state, "").get("items"), "[]")
}

func TestAnEventStreamResumesAndIsFiltered(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", "queues: [{name: shop-å}, {name: shop-åå}]")
	shop := x.as(x.newToken("shop", api.RoleRead, "shop*"))
	start, _ := shop.stream("").next()
	for _, queue := range []string{"bank", "shop-å", "bank", "shop-åå"} {
		x.want(201, "POST /v1/queues/"+queue+"/messages", "")
		x.want(200, "POST /v1/queues/"+queue+"/purge", "")
	}
	id := start
	for _, want := range []string{"shop-å", "shop-åå"} {
		events := shop.stream("", "Last-Event-ID: "+id)
		events.next()
		var e *response
		id, e = events.next()
		x.equal("the next event", e.get("queue"), want)
	}
	shop.rejects(422, "InvalidValue", "id of an event", "GET /v1/events/stream", "", "Last-Event-ID: nonsense")
}

func TestSendsAreStoredCompressed(t *testing.T) {
	t.Parallel()
	x, body := newRig(t, httpapi.Options{}), strings.Repeat("an order line,", 1000)
	x.want(200, "POST /v1/apply", "queues: [{name: zip, compression: zstd}]\ntopics: [{name: zip-news, compression: zstd, subscriptions: [{name: all}]}]")
	for _, entity := range []string{"/v1/queues/zip", "/v1/topics/zip-news"} {
		x.want(201, "POST "+entity+"/messages", body)
		x.want(201, "POST "+entity+"/messages", body, "Idempotency-Key: k")
		x.want(201, "POST "+entity+"/batch", `{"messages":[{"body":"`+body+`"}]}`)
	}
	stored := redistest.Dump(t, redistest.Shared(t).Client(t), "*"+x.client.Namespace()+"*")
	if n := strings.Count(stored, "parley.size,zstd=14000"); n != 6 || strings.Contains(stored, body) {
		t.Errorf("Redis holds %d of 6 bodies compressed", n)
	}
	for _, queue := range []string{"zip", "zip-news%2Fsubscriptions%2Fall"} {
		if got := x.want(200, "POST /v1/queues/"+queue+"/receive?max=3", "").column("body"); got != body+" "+body+" "+body {
			t.Errorf("%s delivered %d bytes: %.60q", queue, len(got), got)
		}
	}
}
