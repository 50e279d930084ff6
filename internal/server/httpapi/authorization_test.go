package httpapi_test

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/workernote"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// How an operation treats a token whose scope is bank*, when the request is about shop.
const (
	rejectsForeign = iota // 403; a token with the scope shop* may
	needsUnscoped         // 403, also with the scope shop*
	filters               // it answers, and shows nothing of shop
)

// access states who may call each operation. It is written independently of the routes, and every operation of the OpenAPI document must be in it.
var access = []struct {
	roles      string
	scope      int
	operations string
}{
	{"send manage", rejectsForeign, "sendToQueue sendToTopic sendBatchToQueue sendBatchToTopic sendCloudEventsToQueue sendCloudEventsToTopic sendJoined " +
		"call beginDialog sendOnDialog setTimer cancelTimer"},
	{"listen manage", rejectsForeign, "receive complete abandon deadLetter defer release renew postpone settleBatch removeWorker receiveTasks replyToTask"},
	{"send manage", rejectsForeign, "startJob startAndSignalJob cancelMessage"},
	{"send operate manage", rejectsForeign, "cancelJob signalJob endDialog"},
	{"send read operate manage", rejectsForeign, "getJob waitForJob streamJob getJobOutput streamJobOutput"},
	{"read operate manage", rejectsForeign, "listJobs planRerun"},
	{"listen manage", rejectsForeign, "completeJob reportProgress appendJobOutput"},
	{"listen read operate manage", rejectsForeign, "peek listHistories getMessage listDeadLetters getDeadLetter"},
	{"read operate manage", rejectsForeign, "getQueue getTopic listRules testRules groupDeadLetters listResubmitJobs listSessions getSessionState getDialog listRetained listArchive getTranscript getSchedule getBulkAction"},
	{"read operate manage", filters, "listQueues listTopics listDialogs listSchedules listHosts listWorkers getTrace listEvents streamEvents searchDeadLetters searchJobs previewBulkJobs listBulkActions"},
	{"read operate manage", rejectsForeign, "getPlugin listPluginLogs streamPluginLogs listUsage"},
	{"deploy manage", rejectsForeign, "tryPlugin"},
	{"read operate manage", needsUnscoped, "listDefinitions listDatabases getMemory audit"},
	{"read operate deploy manage", needsUnscoped, "listPlugins listPluginVersions getPluginTrial"},
	{"deploy manage", needsUnscoped, "deployPlugin rollBackPlugin promotePlugin setPluginValues"},
	{"operate manage", rejectsForeign, "retryJob rerunJob resubmit startResubmitJob resumeResubmitJob startBulkResubmit startBulkJobs " +
		"cancelBulkAction resumeBulkAction setQueueStatus deadLetterMessage pauseSchedule resumeSchedule runSchedule"},
	{"manage", rejectsForeign, "deleteQueue purge deleteMessage editMessage purgeDeadLetters deleteDeadLetter " +
		"editDeadLetter clearSessionState setSessionValue deleteSessionValue moveDialog " +
		"setSchedule deleteSchedule startBulkPurge forgetJob forgetDialog supplyStepResult"},
	{"manage", needsUnscoped, "plan apply removeDefinition replay repair deletePlugin"},
	{"send listen read operate deploy manage", filters, "whoami"},
}

// completions make a request valid enough to reach the checks in its handler, and keep it from ending the test's fixtures.
var completions = map[string]struct{ query, body string }{
	"call":              {query: "?from=//shop/Web&to=//shop/Stock&wait=1ms"},
	"beginDialog":       {body: `{"from":"//shop/Web","to":"//shop/Stock"}`},
	"endDialog":         {body: `{"error_code":1}`},
	"deleteQueue":       {query: "?dry_run=true"},
	"previewBulkJobs":   {query: "?action=cancel"},
	"startBulkJobs":     {query: "?action=retry&queue=shop"},
	"startBulkResubmit": {query: "?queue=shop&reason=None"},
	"startBulkPurge":    {query: "?queue=shop&reason=None"},
	"setSchedule":       {body: `{"cron":"@daily","queue":"shop"}`},
	"settleBatch":       {body: `{"items":[{"lock_token":"none","action":"complete"}]}`},
	"setPluginValues":   {body: `{}`},
	"listUsage":         {query: "?plugin=p"},
	"editMessage":       {body: `{}`},
	"editDeadLetter":    {body: `{}`},
	"deadLetterMessage": {body: `{}`},
}

type operation struct {
	ID    string   `json:"operationId"`
	Roles []string `json:"x-roles"`
	line  string
}

// operations returns the /v1 operations of the OpenAPI document.
func (x *rig) operations() map[string]operation {
	var spec struct {
		Paths map[string]map[string]operation
	}
	must(x.t, json.Unmarshal([]byte(x.as("").want(200, "GET /openapi.json", "").text), &spec))
	all := map[string]operation{}
	for path, item := range spec.Paths {
		for method, op := range item {
			op.line = strings.ToUpper(method) + " " + path
			if !strings.HasPrefix(path, "/hooks/") {
				all[op.ID] = op
			}
		}
	}
	return all
}

func TestEveryRouteEnforcesRolesAndScopes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(201, "POST /v1/queues/shop/messages", "secret", "Parley-Message-Id: m1")
	x.want(201, "POST /v1/queues/shop-web/messages", "secret", "Parley-Message-Id: m1")
	x.want(200, "PUT /v1/queues/shop-small/status", `{"status":"disabled"}`)
	must(t, inclient.Store(x.client).PublishHost(t.Context(), model.HostReport{Name: "h", Monitors: []model.MonitorReport{{Queue: "shop-stock", Plugin: "p"}}}, time.Hour))
	handle := x.want(201, "POST /v1/dialogs", completions["beginDialog"].body).get("conversation_handle")
	x.deadLetter("shop", "secret", "Bad")
	x.want(200, "POST /v1/apply", "{name: jobs, queues: [{name: shop-jobs, jobs: {}}]}")
	x.want(201, "POST /v1/queues/shop-jobs/jobs", "secret")
	inclient.Store(x.client).NoteWorker(workernote.Note{Queue: "shop-stock", Name: "w", IsPoll: true, Wait: 5 * time.Minute})
	redistest.Eventually(t, "the worker", func() bool { return strings.Contains(x.do("GET /v1/workers", "").text, "shop") })
	action := x.want(202, "POST /v1/deadletters/resubmit?queue=shop&reason=None", "").get("id")
	fill := strings.NewReplacer("{action}", action, "{queue}", "shop", "{topic}", "shop-news", "{sequence_number}", "999", "{lock_token}", "none", "{handle}", handle,
		"{session}", "s", "{key}", "k", "{job}", "j", "{job_id}", "j", "{kind}", "contract", "{name}", "nightly", "{plugin}", "p", "{id}", "m1")

	tokens := map[api.Role]string{}
	for _, role := range api.Roles() {
		tokens[role] = x.newToken(string(role), role)
	}
	own, foreign := x.newToken("own", api.RoleManage, "shop*"), x.newToken("foreign", api.RoleManage, "bank*")
	ownOperator, foreignOperator := x.newToken("own-op", api.RoleOperate, "shop*"), x.newToken("foreign-op", api.RoleOperate, "bank*")
	ownDeployer, foreignDeployer := x.newDeployToken("own-ci", "p"), x.newDeployToken("foreign-ci", "shop*") // a plugin's name is no entity
	revoked := x.newToken("revoked", api.RoleManage)
	x.as(revoked).want(200, "GET /v1/whoami", "")
	must(t, x.admin.RevokeToken(t.Context(), "revoked"))
	redistest.Eventually(t, "the token is revoked", func() bool { return x.as(revoked).do("GET /v1/whoami", "").StatusCode == 401 })

	untested := x.operations()
	for _, rule := range access {
		for id := range strings.FieldsSeq(rule.operations) {
			op, ok := untested[id]
			if delete(untested, id); !ok {
				t.Errorf("the document has no operation %s", id)
				continue
			}
			x.equal("documented roles of "+id, strings.Join(op.Roles, " "), rule.roles)
			line, body := fill.Replace(op.line)+completions[id].query, completions[id].body
			expect := func(who, token string, allowed bool) *response {
				r := x.as(token).do(line, body)
				if r.StatusCode == 401 || (r.StatusCode == 403) == allowed || r.StatusCode == 500 || r.get("code") == "RouteNotFound" {
					t.Errorf("%s with %s: got %d %s, want allowed %v", line, who, r.StatusCode, r.text, allowed)
				}
				return r
			}
			for _, token := range []string{"", "parley_guessed", revoked} {
				if r := x.as(token).rejects(401, "Unauthenticated", "", line, body); r.Header.Get("WWW-Authenticate") == "" {
					t.Errorf("%s: 401 without WWW-Authenticate", line)
				}
			}
			if r := expect("a foreign scope", foreign, rule.scope == filters); rule.scope == filters && strings.Contains(r.text, "shop") {
				t.Errorf("%s shows a foreign token %s", line, r.text)
			}
			if r := expect("its own scope", own, rule.scope != needsUnscoped); rule.scope == filters && id != "streamEvents" && !strings.Contains(r.text, "shop") {
				t.Errorf("%s shows nothing of the token's own scope: %s", line, r.text)
			}
			operates := strings.Contains(rule.roles, "operate")
			expect("an operator of its scope", ownOperator, operates && rule.scope != needsUnscoped)
			expect("an operator of a foreign scope", foreignOperator, operates && rule.scope == filters)
			deploys := strings.Contains(rule.roles, "deploy")
			expect("a deployer of its plugin", ownDeployer, deploys)
			if r := expect("a deployer of other plugins", foreignDeployer, deploys && !strings.Contains(op.line, "{plugin}")); id == "listPlugins" {
				x.equal("the plugins of a foreign deployer", r.column("plugin"), "")
			}
			for role, token := range tokens {
				expect("the role "+string(role), token, slices.Contains(strings.Fields(rule.roles), string(role)))
			}
		}
	}
	if len(untested) > 0 {
		t.Errorf("add these operations to the table access: %v", slices.Sorted(maps.Keys(untested)))
	}
}

func TestAnOperatorCannotControlAPurgeOrSkipUndoSteps(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	operator := x.as(x.newToken("ada", api.RoleOperate))
	purge := "/v1/bulk-actions/" + x.want(202, "POST /v1/deadletters/purge?queue=shop", "").get("id")
	operator.want(200, "GET "+purge, "")
	for _, path := range []string{purge + "/resume", purge + "/cancel", "/v1/queues/shop/jobs/j/cancel?force=true"} {
		operator.rejects(403, "Forbidden", "needs manage", "POST "+path, "")
	}
	operator.want(422, "POST /v1/deadletters/resubmit?reason=", "")
	operator.want(202, "POST /v1/deadletters/resubmit?all=true", "")
	if clients := x.want(200, "GET /v1/events?type=api_change", "").column("client"); !strings.Contains(clients, "token:ada") {
		t.Errorf("changes were recorded for %s", clients)
	}
}

func TestScopesCoverIndirectTargets(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	shop := x.as(x.newToken("shop", api.RoleManage, "shop*"))
	shop.want(201, "POST /v1/queues/shop-inside/messages", "a")
	for _, line := range []string{
		"POST /v1/queues/shop-outside/messages", "POST /v1/topics/shop-leak/messages", "POST /v1/queues/shop-leak/batch", "POST /v1/queues/shop-relay/cloudevents",
		"POST /v1/queues/shop-relay/deadletters/1/resubmit", "POST /v1/queues/shop-relay/deadletters/1/edit", "POST /v1/queues/shop-relay/resubmit-jobs",
		"POST /v1/queues/shop-dead/messages/1/dead-letter", "POST /v1/queues/shop-dead/messages/1/edit", "POST /v1/queues/shop-dead/locks/x/dead-letter",
		"POST /v1/queues/shop%2F$Transfer%2F$DeadLetterQueue/resubmit-jobs",
	} {
		if r := shop.rejects(403, "Forbidden", "", line, "{}"); strings.Contains(r.text, "bank") {
			t.Errorf("%s names the target: %s", line, r.text)
		}
	}
	for _, line := range []string{"POST /v1/calls?from=//shop/Web&to=//bank/Ledger", "POST /v1/calls?from=//bank/Ledger&to=//shop/Stock", "GET /v1/events?queue=bank", "GET /v1/dialogs?queue=bank"} {
		shop.rejects(403, "Forbidden", "", line, "")
	}
	shop.rejects(403, "Forbidden", "", "POST /v1/dialogs", `{"from":"//shop/Web","to":"//not/Yet"}`)
	x.equal("bank", x.bodies("bank"), "")

	dialog := "/v1/dialogs/" + x.want(201, "POST /v1/dialogs", `{"from":"//shop/Web","to":"//bank/Ledger"}`).get("conversation_handle")
	x.want(201, "POST "+dialog+"/messages", "pay")
	shop.rejects(403, "Forbidden", "", "POST "+dialog+"/messages", "pay")
	x.equal("far queue", x.want(200, "GET "+dialog, "").get("far_side", "queue"), "bank-ledger")
	x.equal("far side for a scoped token", shop.want(200, "GET "+dialog, "").get("far_side"), "null")
	x.as(x.newToken("sender", api.RoleSend)).rejects(403, "Forbidden", "manage", "POST "+dialog+"/end", `{"cleanup":true}`)
}

func TestATransferDeadLetterIsResubmittedOnlyIntoTheScope(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(201, "POST /v1/queues/shop/messages", "a")
	got, err := inclient.Store(x.client).Receive(t.Context(), "shop", model.ReceiveOptions{})
	must(t, err)
	x.want(200, "PUT /v1/queues/bank/status", `{"status":"disabled"}`)
	send := model.Effect{Kind: model.EffectSendTo, Queue: "bank", Message: broker.Outgoing{Body: []byte("for the bank")}}
	_, err = inclient.Store(x.client).Settle(t.Context(), "shop", got[0].Token, model.Settlement{Unit: got[0].Unit, Effects: []model.Effect{send}})
	must(t, err)
	x.want(200, "PUT /v1/queues/bank/status", `{"status":"active"}`)
	const resubmit = "POST /v1/queues/shop%2F$Transfer%2F$DeadLetterQueue/deadletters/1/resubmit"
	x.as(x.newToken("shop", api.RoleManage, "shop")).rejects(403, "Forbidden", "", resubmit, "")
	x.as(x.newToken("both", api.RoleManage, "shop", "bank")).want(200, resubmit, "")
	x.equal("bank", x.bodies("bank"), "for the bank")
}

func TestOnlyUnscopedTokensGetHints(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.equal("hint", x.rejects(404, "MessagingEntityNotFound", "banc", "GET /v1/queues/banc", "").get("hint"), `did you mean "bank"?`)
	scoped := x.as(x.newToken("banc", api.RoleManage, "banc*"))
	for _, line := range []string{"GET /v1/queues/banc", "POST /v1/queues/banc/messages", "GET /v1/queues/banc-news%2FSubscriptions%2Fall/rules", "GET /v1/topics/banc-news"} {
		if r := scoped.want(404, line, ""); strings.Contains(r.text, "bank") || strings.Contains(r.text, "parley ") {
			t.Errorf("%s: %s", line, r.text)
		}
	}
}

func TestRevocationEndsStreamsAndLongPolls(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	other := x.otherHost(httpapi.Options{}).as(x.newToken("leaving", api.RoleManage))
	events := other.stream("?type=purged")
	events.next()
	polled := make(chan *response)
	go func() { polled <- other.do("POST /v1/queues/shop/receive?wait=5m", "") }()
	x.awaitPoll("shop")
	must(t, x.admin.RevokeToken(t.Context(), "leaving"))
	revoked := time.Now()
	if _, e := events.next(); e != nil {
		t.Errorf("the stream went on with %s", e.text)
	}
	x.equal("the long poll", (<-polled).get("code"), "Unauthenticated")
	other.want(401, "GET /v1/whoami", "")
	t.Logf("the revocation took effect after %v", time.Since(revoked))
}

func TestATokenExpires(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	created, err := x.admin.CreateToken(t.Context(), api.CreateTokenRequest{Name: "brief", Role: api.RoleRead, TTL: 50 * time.Millisecond})
	must(t, err)
	redistest.Eventually(t, "it expires", func() bool {
		return strings.Contains(x.as(created.Secret).do("GET /v1/whoami", "").get("detail"), "expired")
	})
	stored := redistest.Shared(t).Client(t).HGetAll(t.Context(), "{"+x.client.Namespace()+"}:tokens").String()
	if !strings.Contains(stored, "brief") || strings.Contains(stored, strings.TrimPrefix(created.Secret, "parley_")) {
		t.Errorf("Redis has %s", stored)
	}
}

func TestChangesRecordTheirToken(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	anna := x.as(x.newToken("anna", api.RoleManage))
	start, _ := x.stream("").next()
	events := "GET /v1/events?cursor=" + base64.RawURLEncoding.EncodeToString([]byte(start)) + "&type="
	anna.want(200, "POST /v1/queues/shop/deadletters/"+anna.deadLetter("shop", "a", "Bad")+"/resubmit", "")
	anna.want(200, "POST /v1/queues/shop/receive", "")
	x.equal("lock holder", x.want(200, "GET /v1/queues/shop", "").get("holders", 0, "name"), "token:anna")
	anna.want(200, "POST /v1/apply", "queues: [{name: bank, max_delivery_count: 3}, {name: extra}]")
	anna.want(200, "POST /v1/schedules/nightly/pause", "")
	anna.want(201, "POST /v1/queues/bank/messages", "")
	anna.want(200, "POST /v1/queues/bank/purge", "")
	anna.want(200, "PUT /v1/queues/shop/sessions/s/state/k", "v")
	anna.want(200, "DELETE /v1/queues/extra", "")
	for _, kind := range []string{"message_dead_lettered", "resubmitted", "definition_altered", "schedule_paused", "purged", "queue_deleted"} {
		x.equal(kind, x.want(200, events+kind, "").column("client"), "token:anna")
	}
	others := x.want(200, events+"api_change", "")
	x.equal("changes without an event of their own", others.column("operation")+" "+others.column("client"), "apply setSessionValue token:anna token:anna")
}
