package httpapi_test

import (
	"strings"
	"testing"

	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
)

func TestSearchAndBulkActions(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	other := x.otherHost(httpapi.Options{})
	x.deadLetter("shop", "needle", "Timeout")
	x.deadLetter("shop", "hay", "Declined")
	x.deadLetter("bank", "hay", "Timeout")
	for query, want := range map[string]string{
		"": "3", "reason=Timeout": "2", "queue=bank": "1", "text=needle": "0", "text=NEEDLE&in_bodies=true": "1", "since=1h": "3", "until=1h": "0", "since=2000-01-01": "3",
	} {
		x.equal(query, x.want(200, "GET /v1/deadletters?"+query, "").get("dead_letters"), want)
	}
	x.rejects(422, "InvalidValue", "text", "POST /v1/deadletters/purge?in_bodies=true", "")
	x.rejects(422, "InvalidValue", "duration", "GET /v1/deadletters?since=soon", "")
	x.rejects(404, "MessagingEntityNotFound", "", "POST /v1/deadletters/purge?queue=none", "")
	for _, route := range []string{"POST /v1/deadletters/resubmit?queue=shop-web", "POST /v1/queues/shop/resubmit-jobs?dry_run=true"} {
		x.rejects(422, "InvalidValue", "100/m", route+"&rate=NaN", "")
		for _, rate := range []string{"50", "50/s", "100/m", "1e9"} {
			if r := x.do(route+"&rate="+rate, ""); r.StatusCode >= 300 {
				t.Errorf("%s with the rate %s: %s", route, rate, r.text)
			}
		}
	}

	await := func(id, field, want string) {
		redistest.Eventually(t, field+" "+want, func() bool { return other.want(200, "GET /v1/bulk-actions/"+id, "").get(field) == want })
	}
	slow := x.want(202, "POST /v1/deadletters/resubmit?reason=Timeout&rate=1/h", "").get("id")
	await(slow, "handled", "1")
	other.want(202, "POST /v1/bulk-actions/"+slow+"/cancel", "")
	await(slow, "status", "cancelled")
	await(x.want(202, "POST /v1/deadletters/purge?queue=shop&text=hay&in_bodies=true", "").get("id"), "status", "finished")
	await(other.want(202, "POST /v1/bulk-actions/"+slow+"/resume", "").get("id"), "status", "finished")
	x.equal("resubmitted", x.bodies("shop")+" "+x.bodies("bank"), "needle hay")
	x.equal("dead letters", x.want(200, "GET /v1/deadletters", "").get("total"), "0")
	queues := x.want(200, "GET /v1/queues?limit=2", "")
	x.equal("health", queues.column("queue")+": "+queues.column("health"), "bank bank-ledger: no_host healthy")
}

func TestAPurgeTakesOnlyWhatWasMeant(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.deadLetter("shop", "cust-42", "Timeout")
	x.deadLetter("shop", "cust-420", "Timeout")
	for _, route := range []string{"deadletters/purge", "deadletters/resubmit", "jobs/bulk?action=cancel"} {
		x.rejects(422, "InvalidValue", "set all", "POST /v1/"+route, "")
	}
	const filter = "?text=cust-42&in_bodies=true"
	for _, c := range [][3]string{
		{"GET /v1/deadletters" + filter, "dead_letters", "2"},
		{"POST /v1/queues/shop/resubmit-jobs" + filter + "&dry_run=true", "dead_letters", "1"},
		{"POST /v1/queues/shop%2F$DeadLetterQueue/purge" + filter + "&dry_run=true", "messages", "1"},
		{"POST /v1/queues/shop%2F$DeadLetterQueue/purge" + filter, "messages", "1"},
	} {
		answer := x.want(200, c[0], "")
		x.equal(c[0], answer.get(c[1]), c[2])
		if !strings.Contains(answer.text, `"partial_matches":{"count":1,"words":["cust-420"]}`) {
			t.Errorf("%s: %s", c[0], answer.text)
		}
	}
	action := "GET /v1/bulk-actions/" + x.want(202, "POST /v1/deadletters/purge?all=true", "").get("id")
	redistest.Eventually(t, "the purge of the other", func() bool { return x.want(200, action, "").get("handled") == "1" })
}
