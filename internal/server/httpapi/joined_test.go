package httpapi_test

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/server/httpapi"
)

func TestJoinedCallsAreServedAsIfAlone(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const joined, batch = "POST /v1/queues/shop/joined", `{"messages":[{"body":"%s"}]}`
	item := func(key, trace string) string {
		const text = `{"route":"batch","headers":{"idempotency-key":%q,"traceparent":"00-%s-00f067aa0ba902b7-01"},"body":%q}`
		return fmt.Sprintf(text, key, strings.Repeat(trace, 32), fmt.Sprintf(batch, key))
	}
	answer := x.want(200, joined, `{"items":[`+item("a", "1")+","+item("b", "2")+`,{"route":"jobs"},{"route":"purge"},{"route":"batch","headers":{"parley-oops":"1"}}]}`)
	for i, want := range []string{"null", "null", "NotAJobQueue", "InvalidValue", "InvalidValue"} {
		x.equal(fmt.Sprint("the error of item ", i), answer.get("items", i, "error", "code"), want)
	}
	again := x.want(201, "POST /v1/queues/shop/batch", fmt.Sprintf(batch, "a"), "Idempotency-Key: a")
	x.equal("a repeat that comes alone", again.get("receipts", 0, "message_id"), answer.get("items", 0, "sent", "receipts", 0, "message_id"))
	stored := x.want(200, "GET /v1/queues/shop/messages", "")
	x.equal("stored", fmt.Sprint(len(strings.Fields(stored.column("body")))), "2")
	for i := range 2 {
		trace := map[string]string{"a": "1", "b": "2"}[stored.get("items", i, "body")]
		x.equal("its trace", stored.get("items", i, "properties", "traceparent")[3:35], strings.Repeat(trace, 32))
	}
	x.rejects(422, "InvalidValue", "of each item", joined, `{"items":[`+item("c", "3")+`]}`, "Idempotency-Key: whole")
	broken := x.want(200, joined, `{"items":[{"route":"jobs","headers":{"baggage":"a\r\nb"}}]}`)
	x.equal("a header that HTTP cannot carry", broken.get("items", 0, "error", "code"), "InvalidValue")
	x.rejects(413, "MessageSizeExceeded", "split it", joined, `{"items":[`+strings.Repeat(`{},`, 100)+`{}]}`)
	x.rejects(422, "InvalidValue", "one JSON object", joined, `{"items":[]}`)
}
