package httpapi_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inadmin"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/tier"
	"parley/server/console"
)

// writes has each change that the console can make, with the same request to the API. reach lists the scopes that may make it, besides none.
// The scope shop* covers the entities that the requests name, and shop*,bank* also those that they lead to.
var writes = []struct{ reach, api, body, console string }{
	{inside, "PUT /v1/queues/shop/status", `{"status":"active"}`, "/queue/status?name=shop&status=active"},
	{inside, "POST /v1/queues/shop-inside/messages", "", "/queue/send?name=shop-inside"},
	{across, "POST /v1/queues/shop-outside/messages", "", "/queue/send?name=shop-outside"},
	{across, "POST /v1/topics/shop-leak/messages", "", "/queue/send?name=shop-leak"},
	{inside, "POST /v1/queues/shop/messages/{shop}/dead-letter", "", "/message/deadletter?path=shop&seq={shop}"},
	{across, "POST /v1/queues/shop-dead/messages/{shop-dead}/dead-letter", "", "/message/deadletter?path=shop-dead&seq={shop-dead}"},
	{inside, "POST /v1/queues/shop/messages/{shop}/edit", `{"body":"b"}`, "/message/edit?path=shop&seq={shop}&body=b"},
	{across, "POST /v1/queues/shop-dead/messages/{shop-dead}/edit", `{"body":"b"}`, "/message/edit?path=shop-dead&seq={shop-dead}&body=b"},
	{inside, "POST /v1/queues/shop/deadletters/{dead}/resubmit", "", "/deadletters/resubmit?item={dead}:shop/$DeadLetterQueue"},
	{across, "POST /v1/queues/shop-later/deadletters/1/resubmit", "", "/deadletters/resubmit?item=1:shop-later/$DeadLetterQueue"},
	{inside, "POST /v1/deadletters/resubmit?queue=shop&reason=None", "", "/deadletters/resubmit?queue=shop&reason=None&until=0"},
	{across, "POST /v1/deadletters/resubmit?queue=shop-later&reason=None", "", "/deadletters/resubmit?queue=shop-later&reason=None&until=0"},
	{inside, "DELETE /v1/queues/shop/deadletters/{dead}", "", "/deadletters/purge?count=1&confirm=purge+1&item={dead}:shop/$DeadLetterQueue"},
	{inside, "POST /v1/deadletters/purge?queue=shop-later&reason=None", "", "/deadletters/purge?confirm=purge+0&queue=shop-later&reason=None&until=0"},
	{inside, "POST /v1/queues/shop/resubmit-jobs/j/resume", "", "/job/resume?job=j&path=shop/$DeadLetterQueue"},
	{across, "POST /v1/queues/shop-later/resubmit-jobs/j/resume", "", "/job/resume?job=j&path=shop-later/$DeadLetterQueue"},
	{inside, "POST /v1/queues/shop-reports/jobs/{job}/cancel", "", "/queue/job/cancel?name=shop-reports&id={job}"},
	{inside, "POST /v1/queues/shop-reports/jobs/{job}/retry", "", "/queue/job/retry?name=shop-reports&id={job}"},
	{inside, "POST /v1/queues/shop-reports/jobs/{job}/cancel?force=true", "", "/queue/job/cancel?name=shop-reports&id={job}&force=1"},
	{inside, "POST /v1/queues/shop-reports/jobs/{job}/signals/go", "", "/queue/job/signal?name=shop-reports&id={job}&signal=go"},
	{inside, "POST /v1/queues/shop-reports/jobs/{job}/rerun", "", "/queue/job/rerun?name=shop-reports&id={job}"},
	{inside, "POST /v1/jobs/bulk?action=retry&queue=shop-reports&id_prefix=none", "", "/jobs/bulk?do=retry&queue=shop-reports&prefix=none"},
	{inside, "POST /v1/bulk-actions/{action}/resume", "", "/job/resume?id={action}"},
	{inside, "POST /v1/bulk-actions/{action}/cancel", "", "/job/cancel?id={action}"},
	{inside, "POST /v1/dialogs/{//shop/Stock}/end", `{"error_code":1,"description":"d"}`, "/conversation/end?code=1&description=d&handle={//shop/Stock}"},
	{across, "POST /v1/dialogs/{//bank/Ledger}/end", `{"error_code":1,"description":"d"}`, "/conversation/end?code=1&description=d&handle={//bank/Ledger}"},
	{inside, "POST /v1/schedules/leaking/pause", "", "/schedule/pause?name=leaking&paused=true"},
	{across, "POST /v1/schedules/leaking/resume", "", "/schedule/pause?name=leaking&paused=false"},
	{across, "POST /v1/schedules/leaking/run", "", "/schedule/run?name=leaking"},
	{"", "POST /v1/plugins/p/promote", "", "/plugin/promote?name=p"},
	{"", "POST /v1/plugins/p/rollback", "", "/plugin/rollback?name=p"},
	{"", "PATCH /v1/plugins/t-absent/values", `{"plan":""}`, "/plugin/plan?name=t-absent&plan="},
	{"", "POST /v1/plugins/p/try", "", "/plugin/try?name=p"},
}

const inside, across = "shop* shop*,bank*", "shop*,bank*"

var operatorWrites = regexp.MustCompile(`/resubmit|/bulk|/status$|/schedules/|\{job\}/(cancel$|retry|rerun|signals)`)

var placeholder = regexp.MustCompile(`\{[^}]+\}`)

// fill replaces a placeholder with something new: a dead letter, a failed job, a bulk action, a dialog to a service, or a message in a queue.
func (x *rig) fill(line string) string {
	return placeholder.ReplaceAllStringFunc(line, func(name string) string {
		switch name = strings.Trim(name, "{}"); {
		case name == "dead":
			return x.deadLetter("shop", "a", "Bad")
		case name == "job":
			job, err := x.client.StartJob(x.t.Context(), "shop-reports", api.Outgoing{})
			must(x.t, err)
			x.want(200, fmt.Sprintf("POST /v1/queues/shop-reports/messages/%d/dead-letter", job.SequenceNumber), "")
			return job.ID
		case name == "action":
			action, run, err := x.admin.StartBulkAction(x.t.Context(), api.BulkRequest{Queue: "shop-web"})
			must(x.t, err)
			run(x.t.Context())
			return action.ID
		case strings.HasPrefix(name, "//"):
			return x.want(201, "POST /v1/dialogs", `{"from":"//shop/Web","to":"`+name+`"}`).get("conversation_handle")
		}
		return x.want(201, "POST /v1/queues/"+name+"/messages", "a").get("sequence_number")
	})
}

func TestEveryWriteAgreesForEveryRoleAndScope(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `{name: more, queues: [{name: shop-later}]}`)
	x.deadLetter("shop-later", "a", "Bad")
	x.deadLetter("shop-later", "a", "Bad")
	x.want(200, "POST /v1/apply", `{name: more, queues: [{name: shop-later, forward_to: bank}], schedules: [{name: leaking, cron: "0 2 * * *", queue: shop-relay}]}`)
	x.want(200, "POST /v1/apply", `{name: jobs, queues: [{name: shop-reports, jobs: {}}], plugin_templates: [{name: "t-*"}]}`)
	inadmin.Of(x.admin).UseTestLoader(func(context.Context, string, string, func(*inadmin.TestVersion) error) error {
		return broker.ErrUnknownEntity
	})
	handler, err := console.New(console.Options{Admin: x.admin})
	must(t, err)
	t.Cleanup(handler.Close)

	for _, role := range api.Roles() {
		for i, scope := range []string{"", "shop*", "shop*,bank*", "bank*"} {
			if role == api.RoleDeploy && scope != "" { // it takes no entities
				continue
			}
			user := x.as(x.newToken(fmt.Sprint(role, i), role, strings.FieldsFunc(scope, func(r rune) bool { return r == ',' })...))
			session := &consoleUser{handler: handler}
			if role.Allows(api.PermissionRead) {
				session = user.logIn(handler)
			} else if status := session.do("POST /login?token=" + user.token).StatusCode; status != 403 {
				t.Errorf("the role %s logs in: %d", role, status)
			}
			for _, w := range writes {
				inScope := scope == "" || slices.Contains(strings.Fields(w.reach), scope)
				allowed := inScope && (role == api.RoleManage || role == api.RoleOperate && operatorWrites.MatchString(w.api))
				// The role send exists for these requests, and cannot use the console at all. It finds no job but its own to cancel or signal.
				sends := inScope && role == api.RoleSend && (strings.HasSuffix(w.api, "/messages") || strings.HasSuffix(w.api, "/end"))
				deploys := role == api.RoleDeploy && strings.Contains(w.api, "/v1/plugins/") // it cannot use the console either
				got := user.do(x.fill(w.api), w.body).StatusCode
				if role == api.RoleSend && (strings.HasSuffix(w.api, "{job}/cancel") || strings.Contains(w.api, "/signals/")) && got == 404 {
					got = 403
				}
				if (got != 403) != (allowed || sends || deploys) || got == 401 || got == 422 || got >= 500 {
					t.Errorf("%s as %s of %q: got %d, want allowed %v", w.api, role, scope, got, allowed || sends || deploys)
				}
				got = session.do("POST " + x.fill(w.console) + "&id=" + url.QueryEscape(rand.Text())).StatusCode
				if (got != 403 && got != 401) != allowed || got == 400 || got >= 500 {
					t.Errorf("console %s as %s of %q: got %d, want allowed %v", w.console, role, scope, got, allowed)
				}
			}
		}
	}

	routes, err := os.ReadFile("../../../server/console/routes.go")
	must(t, err)
	changes := regexp.MustCompile(`"POST (\S+)", (?:writer|operator)`).FindAllSubmatch(routes, -1)
	for _, route := range changes {
		if !slices.ContainsFunc(writes, func(w struct{ reach, api, body, console string }) bool {
			return strings.HasPrefix(w.console, string(route[1])+"?")
		}) {
			t.Errorf("add the console's route %s to the table writes", route[1])
		}
	}
	if len(changes) == 0 {
		t.Error("found no route of the console")
	}
}
