package httpapi_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/server/httpapi"
)

func newTemplateRig(t *testing.T, plugins ...string) *rig {
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `{name: tenants, plugin_templates: [{name: "t-*", max_plugins: 3}]}`)
	for _, name := range plugins {
		x.want(200, "PATCH /v1/plugins/"+name+"/values", `{"config":{"k":"v"}}`)
	}
	return x
}

func TestOnlyItsOwnTokensConfigurePauseAndDeleteATemplatesPlugin(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, "t-a1")
	tokens := map[string]string{
		"deployer": x.newDeployToken("own-ci", "t-a*"), "foreign deployer": x.newDeployToken("foreign-ci", "t-b*"),
		"manager": x.newToken("own", api.RoleManage, "t-a*"), "foreign manager": x.newToken("foreign", api.RoleManage, "t-b*"),
	}
	for _, role := range []api.Role{api.RoleSend, api.RoleListen, api.RoleRead, api.RoleOperate} {
		tokens[string(role)] = x.newToken(string(role), role)
	}
	for _, op := range []struct{ allowed, line, body string }{
		{"deployer", "PATCH /v1/plugins/t-a2/values", `{"config":{"k":"v"}}`},
		{"deployer", "PATCH /v1/plugins/t-a1/values", `{}`},
		{"manager", "PUT /v1/queues/t-a1/status", `{"status":"receive_disabled"}`},
		{"manager", "DELETE /v1/plugins/t-a1?dry_run=true", ""},
		{"manager", "DELETE /v1/plugins/t-a1", ""},
	} {
		for who, token := range tokens {
			mayPause := who == string(api.RoleOperate) && strings.HasSuffix(op.line, "/status")
			if who != op.allowed && !mayPause {
				x.as(token).want(403, op.line, op.body)
			}
		}
		x.as(tokens[op.allowed]).want(200, op.line, op.body)
	}
	x.equal("what is left", x.want(200, "GET /v1/plugins", "").column("plugin"), "t-a2")
	x.equal("who deleted it", x.want(200, "GET /v1/events?type=plugin_deleted", "").column("client"), "token:own")
	x.as(tokens["manager"]).want(404, "DELETE /v1/plugins/t-a1", "")
}

func TestValuesArePatched(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, "t-a")
	const values = "PATCH /v1/plugins/t-a/values"
	x.want(200, values, `{"config":{"region":"eu","empty":""}}`)
	x.want(200, values, `{"config":{"k":null},"secrets":{"ABSENT":null}}`)
	x.want(422, values+"?wait=6m", `{"config":{"late":"v"}}`)
	x.equal("its config", x.want(200, "GET /v1/plugins/t-a", "").get("values", "config"), `{"empty":"","region":"eu"}`)
	for _, body := range []string{
		`{"secrets":{"KEY":"hunter22"}}`, `{"secrets":{"KEY":["hunter22"]}}`, `{"secrets":"hunter22"}`, `{"secret":{"KEY":"hunter22"}}`,
		`{"secrets":{"KEY":hunter22}}`, `{"secrets":{"hunter22!":"KEY"}}`, `{"secrets":{"KEY":"hunter22\u0000"}}`, `{"secrets":{"KEY":"hunter22`,
	} {
		if r := x.do(values, body); r.StatusCode/100 != 4 || strings.Contains(r.text, "hunter22") {
			t.Errorf("%s: got %d %s", body, r.StatusCode, r.text)
		}
	}
}

func TestADeployTokenLearnsWhichBoundOfATemplateItHasReached(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, "t-a", "t-b", "t-c")
	ci := x.as(x.newDeployToken("ci", "t-*"))
	ci.rejects(429, "QuotaExceeded", "max_plugins of 3", "PATCH /v1/plugins/t-d/values", `{"config":{"k":"v"}}`)
	ci.rejects(422, "QuotaExceeded", "remove some", "PATCH /v1/plugins/t-a/values", fmt.Sprintf(`{"config":{"k":"%040000d"}}`, 0))
}

func TestPluginsAreSearchedAndPaged(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, "t-a2", "t-b", "t-a1")
	const list = "GET /v1/plugins?search=T-A&limit=1"
	first := x.want(200, list, "")
	second := x.want(200, list+"&cursor="+first.get("next_cursor"), "")
	x.equal("the pages", first.column("plugin")+" "+second.column("plugin")+" "+second.column("template"), "t-a1 t-a2 t-*")
	if strings.Contains(second.text, "next_cursor") {
		t.Errorf("the last page is %s", second.text)
	}
	x.equal("no match", x.want(200, "GET /v1/plugins?search=x", "").get("items"), "[]")
}

func TestAPlanIsSetAndRemovedOverHTTP(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `{name: tenants, plugin_templates: [{name: "t-*", plans: {pro: {queue: {max_size: 64MiB}}}}]}`)
	const values = "PATCH /v1/plugins/t-a/values"
	for _, removal := range []string{`{"plan":null}`, `{"plan":""}`} {
		x.as(x.newDeployToken("all"+fmt.Sprint(len(removal)), "t-*")).want(200, values, `{"plan":"pro"}`)
		x.as(x.newDeployToken("own"+fmt.Sprint(len(removal)), "t-a")).rejects(403, "Forbidden", "cannot change a plan", values, removal)
		x.equal("its plan", x.want(200, "GET /v1/plugins", "").column("plan"), "pro")
		if r := x.want(200, values, removal); strings.Contains(r.text, `"plan":`) {
			t.Errorf("%s: got %s", removal, r.text)
		}
	}
}

func TestUsageIsSelectedAndPaged(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t)
	must(t, inclient.Store(x.client).Activity().AddUsage(t.Context(), "w", 1, []model.PluginUsage{{Plugin: "t-b", Messages: 2}, {Plugin: "t-a", Messages: 1}}))
	yesterday := time.Now().UTC().AddDate(0, 0, -1).Format(time.DateOnly)
	list := "GET /v1/usage?from=" + yesterday
	first := x.want(200, list+"&limit=1", "")
	x.equal("the pages", first.column("messages")+" "+x.want(200, list+"&cursor="+first.get("next_cursor"), "").column("messages"), "1 2")
	x.equal("one plugin", x.want(200, list+"&plugin=t-b", "").column("plugin"), "t-b")
	x.equal("a customer's own", x.as(x.newToken("own", api.RoleRead, "t-a")).want(200, list, "").column("plugin"), "t-a")
	x.rejects(422, "InvalidValue", "the earlier one first", list+"&to=2020-01-01", "")
}
