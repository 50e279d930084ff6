package httpapi_test

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/server/httpapi"
)

func TestACallThatCannotBeAnsweredFailsPromptly(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const call = "POST /v1/calls?from=//shop/Web&to=//shop/Stock&wait=20s"
	fails := func(words string, meanwhile func(lock string)) {
		t.Helper()
		answer := make(chan *response)
		go func() { answer <- x.do(call, "request") }()
		meanwhile("POST /v1/queues/shop-stock/locks/" + x.want(200, "POST /v1/queues/shop-stock/receive?wait=1m", "").get("items", 0, "lock_token"))
		if r := <-answer; r.StatusCode != 502 || r.get("code") != "CallFailed" || !strings.Contains(r.get("detail"), words) {
			t.Errorf("got %d %s, want CallFailed about %q", r.StatusCode, r.text, words)
		}
	}
	for _, reason := range []string{"NoStock", "NoPrice"} { // the second call must not find the first one's dead letter
		fails(reason+": sold out", func(lock string) {
			x.want(200, lock+"/dead-letter", `{"reason":"`+reason+`","description":"sold out"}`)
		})
	}
	x.want(200, "POST /v1/apply", "queues: [{name: shop-stock, max_delivery_count: 1}]")
	fails("the handler threw", func(lock string) { x.want(200, lock+"/abandon", `{"description":"the handler threw"}`) })
	fails("off", func(lock string) {
		x.want(200, lock+"/release", "")
		must(t, inclient.Store(x.client).SetStatus(t.Context(), "shop-stock", broker.QueueOff))
	})
	x.rejects(409, "QueueDisabled", "nothing was sent", call, "later")
	x.want(200, "PUT /v1/queues/shop-stock/status", `{"status":"active"}`)
	x.equal("waiting requests", x.bodies("shop-stock"), "request")
}

func TestPurgingBehindALockedDialogMessageKeepsTheCounts(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	for _, settle := range []string{"abandon", "complete", "dead-letter", "release"} {
		dialog := "POST /v1/dialogs/" + x.want(201, "POST /v1/dialogs", completions["beginDialog"].body).get("conversation_handle")
		x.want(201, dialog+"/messages", "locked")
		held := x.want(200, "POST /v1/queues/shop-stock/receive?wait=1m", "")
		for range 2 {
			x.want(201, dialog+"/messages", "purged")
			x.want(201, dialog+"/messages", "purged")
			x.equal("purged", x.want(200, "POST /v1/queues/shop-stock/purge", "").get("messages"), "2")
		}
		x.want(201, dialog+"/messages", "later")
		far := "/v1/dialogs/" + held.get("items", 0, "conversation_handle")
		x.equal("waiting", x.want(200, "GET "+far, "").get("waiting"), "2")
		x.want(200, "POST /v1/queues/shop-stock/locks/"+held.get("items", 0, "lock_token")+"/"+settle, "")
		x.want(200, "POST "+far+"/end", "")
		x.equal("ready after "+settle, x.want(200, "GET /v1/queues/shop-stock", "").get("counts", "ready"), "0")
		x.equal("audit after "+settle, x.want(200, "GET /v1/audit?queue=shop-stock", "").get("differences"), "[]")
	}
}
