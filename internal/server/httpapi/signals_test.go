package httpapi_test

import (
	"encoding/hex"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/server/httpapi"
)

func TestAWebhookSignalsOnlyItsEvents(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{Webhooks: []httpapi.Webhook{{
		Name: "pay", Queue: "shop-reports", Signing: httpapi.Signing{Provider: "hmac", Secrets: []string{"key"}},
		Signal: &httpapi.WebhookSignal{Name: "paid", Job: "order"}, Events: []string{"succeeded"}, EventField: "meta.type",
	}}})
	for body, status := range map[string]int{
		`{"meta": {"type": "succeeded"}, "order": 1}`: 201, `{"meta": {"type": "failed"}, "order": 2}`: 200, `{"meta": {"type": "other"}}`: 200,
		`{"order": 3}`: 422, `{"meta": {"type": 1}, "order": 4}`: 422,
	} {
		x.want(status, "POST /hooks/pay", body, "X-Signature: "+hex.EncodeToString(mac("key", body)))
	}
	if info, err := inclient.Store(x.client).Queue(t.Context(), "shop-reports"); err != nil || info.Counts.Total != 1 {
		t.Errorf("got %+v, %v, want one signal", info.Counts, err)
	}
}

func TestAWebhookSignalsTheJobThatItsBodyNames(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{Webhooks: []httpapi.Webhook{{
		Name: "pay", Queue: "shop-reports", Signing: httpapi.Signing{Provider: "hmac", Secrets: []string{"key"}},
		Signal: &httpapi.WebhookSignal{Name: "paid", Job: "items.0.order"},
	}}})
	signed := func(body string) string { return "X-Signature: " + hex.EncodeToString(mac("key", body)) }
	naming := func(id string) string { return `{"items": [{"order": ` + id + ` }]}` }
	counts := func() broker.Counts {
		info, err := inclient.Store(x.client).Queue(t.Context(), "shop-reports")
		must(t, err)
		return info.Counts
	}
	x.startJob("ended")
	x.want(200, x.lockJob()+"complete", "")
	for _, id := range []string{`"a|b"`, "9400111899223197428490", `"ended"`} {
		for range 2 {
			answer := x.want(201, "POST /hooks/pay", naming(id), signed(naming(id)))
			x.equal("job id", answer.get("message_id"), strings.Trim(id, `"`))
		}
	}
	for _, body := range []string{naming("null"), naming(`""`), naming("1e21"), naming("{}"), `{"items": []}`, `{}`} {
		x.rejects(422, "InvalidValue", "items.0.order", "POST /hooks/pay", body, signed(body))
	}
	x.rejects(422, "InvalidValue", "must be JSON", "POST /hooks/pay", "a=b", signed("a=b"))
	if got, want := counts(), (broker.Counts{EarlySignals: 2, TransferDeadLetter: 1, Total: 3}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	x.startJob("a|b")
	x.startJob("9400111899223197428490")
	if got := counts(); got.EarlySignals != 0 {
		t.Errorf("after the starts: %+v", got)
	}
}

func TestASendTokenStartsAndSignalsOnlyItsOwnJobs(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{})
	anna, ben := x.as(x.newToken("anna", api.RoleSend)), x.as(x.newToken("ben", api.RoleSend))
	const route, body = "POST" + reportJobs + "/cart/signals/add/start", `{"input": 9400111899223197428490, "value": 1}`
	uid := anna.want(201, route, body, "Idempotency-Key: k").get("uid")
	x.equal("second call", anna.want(200, route, "").get("uid"), uid)
	x.equal("input", x.bodies("shop-reports"), "9400111899223197428490")
	ben.rejects(409, "JobStatusConflict", `has used the id "cart"`, route, body)
	ben.want(201, "POST"+reports+"/batch", `{"messages": [{"message_id": "cart", "properties": {"parley.cancel": "true"}}]}`)
	x.equal("after a message that claims to be a cancel", x.want(200, "GET"+reportJobs+"/cart", "").get("is_cancelling"), "false")
	anna.rejects(422, "InvalidValue", "one JSON object", route, `{"body": 1}`)
	anna.rejects(422, "InvalidValue", "does not apply", route, body, "Parley-Debounce: 1s")
	anna.want(422, strings.Replace(route, "add", "remove", 1), body, "Idempotency-Key: k")
}
