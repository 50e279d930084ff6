package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/server/httpapi"
)

// lastMessage returns the message that a send or a delivery stored in the queue shop.
func (x *rig) lastMessage(sent *response) *response {
	x.t.Helper()
	n := sent.get("sequence_number")
	if n == "null" {
		n = sent.get("receipts", 0, "sequence_number")
	}
	return x.want(200, "GET /v1/queues/shop/messages/"+n, "")
}

func cloudEvent(id string, more ...string) []string {
	return append([]string{"ce-specversion: 1.0", "ce-source: s", "ce-type: t", "ce-id: " + id}, more...)
}

const sendCloudEvent = "POST /v1/queues/shop/cloudevents"

func TestHeadersAreUTF8OrLatin1(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	for i, name := range []string{"M\xfcller", "Müller"} {
		m := x.lastMessage(x.want(201, sendToShop, "", `Parley-Properties: {"tenant":"`+name+`"}`, "Parley-Property-Owner: "+name,
			"Parley-Session-Id: "+name, "Parley-Subject: "+name, "Content-Type: text/plain; name="+name))
		x.equal("message", m.get("properties")+m.get("session_id")+m.get("subject")+m.get("content_type"),
			`{"owner":"Müller","tenant":"Müller"}MüllerMüllertext/plain; name=Müller`)
		x.equal("event", x.lastMessage(x.want(201, sendCloudEvent, "", cloudEvent(fmt.Sprint(i), "ce-subject: "+name)...)).get("subject"), "Müller")
		x.equal("replayed", x.want(201, sendToShop, "", "Idempotency-Key: "+name).Header.Get("Idempotent-Replayed"), []string{"", "true"}[i])
	}
	x.rejects(422, "InvalidValue", "surrogate", sendToShop, "", `Parley-Properties: {"tenant":"\ud800"}`)
	x.rejects(422, "InvalidValue", "duplicate", sendToShop, "", `Parley-Properties: {"tenant":"a","tenant":"b"}`)
}

func TestCloudEventHeadersAreUnquotedAndThenPercentDecoded(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	for value, want := range map[string]string{
		`"a b"`: `a b`, `"a \"b\" \\ %C3%BC"`: `a "b" \ ü`, `%22a%22`: `"a"`, `"a" or "b"`: `"a" or "b"`, `"`: `"`, `"a\"`: `"a\"`, `100%`: `100%`, `a+b`: `a+b`,
	} {
		x.equal(value, x.lastMessage(x.want(201, sendCloudEvent, "", cloudEvent(fmt.Sprintf("%x", value), "ce-subject: "+value)...)).get("subject"), want)
	}
	x.rejects(422, "InvalidValue", "repeated", sendCloudEvent, "", cloudEvent("1", "ce-id: 2")...)
}

func TestLongTraceContextIsTruncated(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	const parent = "traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	entry := func(key string, n int) string { return key + "=" + strings.Repeat("v", n) }
	short := entry("a", 120) + "," + entry("b", 120) + "," + entry("c", 120) + "," + entry("d", 120)
	for state, want := range map[string]string{short + "," + entry("e", 120): short, entry("z", 200) + ", " + short: short, entry("z", 200): entry("z", 200)} {
		id := fmt.Sprint(len(state))
		for _, sent := range []*response{
			x.want(201, "POST /hooks/gh", "a", append(github("new", id, "a"), parent, "tracestate: "+state)...),
			x.want(201, sendToShop, "a", parent, "tracestate: "+state),
			x.want(201, sendCloudEvent, "a", cloudEvent(id, "ce-"+parent, "ce-tracestate: "+state)...),
		} {
			x.equal("tracestate", x.lastMessage(sent).get("properties", "tracestate"), want)
		}
	}
	m := x.lastMessage(x.want(201, sendToShop, "a", parent+strings.Repeat("-x", 300), "baggage: a=1,"+entry("b", 9000)))
	x.equal("oversized traceparent and baggage", m.get("properties"), `{"baggage":"a=1"}`)
}

func TestTheCloudEventsWebhookHandshake(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	anybody := x.as("")
	for _, path := range []string{"/v1/queues/shop/cloudevents", "/v1/topics/shop-news/cloudevents?access_token=any", "/hooks/gh"} {
		got := anybody.want(200, "OPTIONS "+path, "", "WebHook-Request-Origin: events.example", "WebHook-Request-Rate: 120").Header
		x.equal(path, got.Get("WebHook-Allowed-Origin")+" "+got.Get("WebHook-Allowed-Rate")+" "+got.Get("Allow"), "events.example * OPTIONS, POST")
	}
	anybody.want(200, "HEAD /hooks/gh", "")
	anybody.rejects(404, "WebhookNotFound", "", "OPTIONS /hooks/other", "", "WebHook-Request-Origin: events.example")
	anybody.want(201, sendCloudEvent+"?access_token="+x.token, "a", cloudEvent("1")...)
	anybody.want(401, sendCloudEvent+"?access_token=parley_wrong", "a", cloudEvent("2")...)
	anybody.want(401, sendToShop+"?access_token="+x.token, "a")
}

func TestHabitsOfCommonClients(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	x.want(201, "POST /hooks/gh", "a", append(github("new", "d1", "a"), "Content-Encoding: UTF-8")...)
	x.equal("the answer to a sender that takes a body for a reply", x.want(204, sendCloudEvent, "b", cloudEvent("1", "Prefer: reply")...).text, "")
	x.want(201, sendCloudEvent, "\ufeff"+`{"specversion":"1.0","id":"2","source":"s","type":"t","data":1}`, "Content-Type: application/cloudevents+json")
	x.want(201, "POST /v1/queues/shop/batch", "\ufeff"+`{"messages":[{"body":"c","session_id":null,"properties":null}]}`)
	for _, baggage := range []string{"baggage: try=1", "baggage: try=2"} {
		x.want(201, sendToShop, "d", "Idempotency-Key: k", baggage)
	}
	x.equal("stored", x.bodies("shop"), "a b 1 c d")
	for _, body := range []string{"null", "\n", `{"description":null,"delay":null,"properties":null}`} {
		x.want(200, "POST /v1/queues/shop/locks/"+x.want(200, "POST /v1/queues/shop/receive", "{}").get("items", 0, "lock_token")+"/abandon", body)
	}
}
