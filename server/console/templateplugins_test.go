package console

import (
	"fmt"
	"strings"
	"testing"

	"parley/api"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

func TestTemplatePluginsArePagedSearchedAndShownAsText(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "q")
	f, err := config.Parse("f.yaml", []byte(`plugin_templates: [{name: "t-*"}]`))
	s.ok(err)
	defs, err := f.Resolve(s.ctx, inclient.Store(s.admin.Client()))
	s.ok(err)
	plan, err := s.admin.PlanApply(s.ctx, defs)
	s.ok(err)
	_, err = s.admin.Apply(s.ctx, plan)
	s.ok(err)
	const markup = `<img src=x onerror=alert(1)>`
	for i := range pageSize + 1 {
		was := model.Deployment{Plugin: fmt.Sprintf("t-%02d", i)}
		to := was
		to.Own = &model.OwnValues{Stamp: "s", Config: map[string]string{markup: markup}, Secrets: map[string][]byte{"API_KEY": []byte("sealed")}}
		s.ok(inclient.Store(s.admin.Client()).TemplatePlugins().Create(s.ctx, was, to))
	}
	b := s.login(api.RoleRead)
	for target, want := range map[string][2]string{
		"plugins": {"t-49", "t-50"}, "plugins?page=2": {"t-50", "t-49"}, "plugins?q=+T-5": {"t-50", "t-05"}, "plugins?q=x": {"No such plugin", "t-00"},
	} {
		if text := b.get(target).want(200, want[0]).text(); strings.Contains(text, want[1]) {
			t.Errorf("%s shows %s", target, want[1])
		}
	}
	if page := b.get("plugins?q=t-").want(200, "template t-*"); !strings.Contains(page.body, "page=2&amp;q=t-") {
		t.Error("no link continues the search")
	}
	if page := b.get("plugin?name=t-50").want(200, "t-*", "API_KEY", markup+"="+markup); strings.Contains(page.body, "<img src=x") || strings.Contains(page.body, "sealed") {
		t.Errorf("got %s", page.body)
	}
	b.get("plugin?name=t-5").want(404)
}
