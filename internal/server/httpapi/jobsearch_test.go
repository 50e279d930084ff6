package httpapi_test

import (
	"strings"
	"testing"

	"parley/api"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
)

func TestSearchRerunAndBulkActionsOfJobs(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `{name: jobs, queues: [{name: orders, jobs: {}}, {name: mails, jobs: {}}]}`)
	const jobs = " /v1/queues/orders/jobs"
	uid := x.want(201, "POST"+jobs, `{"item":"lamp"}`,
		"Parley-Message-Id: a", "Parley-Message-Type: order", "Parley-Property-Customer: ada", "Parley-Priority: 9").get("uid")
	x.want(201, "POST"+jobs, "", "Parley-Message-Id: b", "Parley-Delay: 1h")
	x.rejects(422, "InvalidValue", "1 (last) to 10", "POST"+jobs, "", "Parley-Priority: 11")
	x.equal("input", x.want(200, "GET"+jobs+"/a", "").get("input"), `{"item":"lamp"}`)

	cursor := x.want(200, "GET /v1/jobs?limit=1", "").get("next_cursor")
	for query, want := range map[string]string{
		"where=customer+%3D+@c&param=c%3Dada": "a", "message_type=order": "a", "cursor=" + cursor: "a", "id_prefix=b": "b", "status=scheduled": "b",
		"queue=mails": "", "since=2100-01-01T00:00:00Z": "", "until=1h": "", "version=abcd": "",
	} {
		x.equal(query, x.want(200, "GET /v1/jobs?"+query, "").column("id"), want)
	}

	const bulk = " /v1/jobs/bulk?action=cancel&message_type=order"
	x.equal("preview", x.want(200, "GET"+bulk, "").column("id"), "a")
	action := "GET /v1/bulk-actions/" + x.want(202, "POST"+bulk, "").get("id")
	redistest.Eventually(t, "the action has finished", func() bool { return x.want(200, action, "").get("status") == "finished" })
	x.equal("cancelled", x.want(200, "GET /v1/jobs?status=cancelled", "").column("id"), "a")

	rerun := "POST" + jobs + "/a/rerun?uid=" + uid
	x.rejects(422, "InvalidValue", "has no steps", rerun+"&from=ship", "")
	first := x.want(201, rerun, "", "Idempotency-Key: k")
	x.equal("the rerun", first.get("rerun_of_uid")+" "+first.get("priority"), uid+" 9")
	x.equal("its repeat", x.want(201, rerun, "", "Idempotency-Key: k").get("uid"), first.get("uid"))
	x.want(409, rerun, "")

	x.want(200, "POST"+jobs+"/a/cancel", "")
	plan := x.want(200, "GET"+jobs+"/a/rerun?uid="+uid, "")
	if !strings.Contains(plan.get("warnings"), "was cancelled") {
		t.Errorf("the plan warns of %s", plan.get("warnings"))
	}
	x.rejects(422, "InvalidValue", "has no steps", "GET"+jobs+"/a/rerun?from=ship", "")
	x.rejects(422, "InvalidValue", "replace_input=true", rerun, `{"item":"desk"}`)
	operator, err := x.admin.CreateToken(t.Context(), api.CreateTokenRequest{Name: "operator", Role: api.RoleOperate})
	must(t, err)
	manager := x.token
	x.token = operator.Secret
	x.want(403, rerun+"&replace_input=true", `{"item":"desk"}`)
	x.token = manager
	corrected := x.want(201, rerun+"&replace_input=true", `{"item":"desk"}`)
	x.equal("the rerun's warning", corrected.get("warnings"), plan.get("warnings"))
	x.equal("the corrected input", x.want(200, "GET"+jobs+"/a", "").get("input"), `{"item":"desk"}`)
}

func TestWordsFindAJobUntilItIsForgotten(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `{name: jobs, queues: [{name: orders, jobs: {}}]}`)
	const jobs, search = " /v1/queues/orders/jobs", "GET /v1/jobs?search=ADA@example.com+100%25"
	created := x.want(201, "POST"+jobs, `{"email":"ada@example.com","off":"100%"}`, "Parley-Message-Id: a").get("created_time")
	x.want(201, "POST"+jobs, `{"email":"ada@example.com","off":"1000"}`, "Parley-Message-Id: b")
	found := x.want(200, search, "")
	x.equal("found", found.column("id")+" "+found.get("searched_since"), "a "+created)
	x.want(409, "POST"+jobs+"/a/forget", "")
	x.want(200, "POST"+jobs+"/a/cancel", "")
	x.want(404, "POST"+jobs+"/a/forget?uid="+x.want(200, "POST"+jobs+"/b/cancel", "").get("uid"), "")
	x.want(200, "POST"+jobs+"/a/forget", "")
	x.want(404, "POST"+jobs+"/a/forget", "")
	x.equal("found afterwards", x.want(200, search, "").column("id"), "")
}

func TestABulkForgetTakesASearchAndTheRoleManage(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `{name: jobs, queues: [{name: orders, jobs: {}}]}`)
	for _, name := range []string{"ada", "bob"} {
		x.want(201, "POST /v1/queues/orders/jobs", name, "Parley-Message-Id: "+name)
		x.want(200, "POST /v1/queues/orders/jobs/"+name+"/cancel", "")
	}
	const forget = " /v1/jobs/bulk?action=forget&search=ADA"
	x.equal("the preview", x.want(200, "GET"+forget, "").column("id"), "ada")
	x.as(x.newToken("operator", api.RoleOperate)).want(403, "POST"+forget, "")
	action := x.want(202, "POST"+forget, "").get("id")
	redistest.Eventually(t, "the action", func() bool { return x.want(200, "GET /v1/bulk-actions/"+action, "").get("status") == api.BulkFinished })
	x.equal("the jobs", x.want(200, "GET /v1/jobs", "").column("id"), "bob")
}
