package console

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"parley/api"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

func TestAPluginsPageHasItsPlanUsageAndTestRuns(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "q")
	f, err := config.Parse("f.yaml", []byte(`plugin_templates: [{name: "t-*", plans: {free: {}, pro: {}}}]`))
	s.ok(err)
	defs, err := f.Definitions(nil)
	s.ok(err)
	store := inclient.Store(s.admin.Client())
	_, err = store.Apply(s.ctx, defs, false)
	s.ok(err)
	_, err = s.admin.SetPluginValues(s.ctx, api.PluginValuesRequest{Plugin: "t-a", Plan: new("free")})
	s.ok(err)
	s.ok(store.Activity().AddUsage(s.ctx, "w", 1, []model.PluginUsage{{Plugin: "t-a", Attempts: 731}}))
	inadmin.Of(s.admin).UseTestLoader(func(ctx context.Context, _, _ string, run func(*inadmin.TestVersion) error) error {
		const commits = "\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x01" +
			"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00\x0a\x06\x01\x04\x00\x41\x00\x0b"
		p, err := guest.Load(ctx, []byte(commits), guest.Options{})
		s.ok(err)
		defer p.Close(ctx)
		return run(&inadmin.TestVersion{Plugin: p, Queue: "t-a", Secrets: guest.NewSecrets(nil), Count: func(*host.Result) {}})
	})

	reader, manager := s.login(api.RoleRead), s.login(api.RoleManage)
	if text := reader.get("plugin?name=t-a").want(200, "free").text(); strings.Contains(text, "Change to") || strings.Contains(text, "Test run") {
		t.Errorf("a reader sees %s", text)
	}
	reader.get("plugin?name=t-a&tab=usage").want(200, "731")
	manager.get("plugin?name=t-a").want(200, "Change to pro", "Test run")
	manager.post("plugin/plan", url.Values{"name": {"t-a"}, "plan": {"pro"}}).want(200, "The plan is now pro", "Change to free")
	manager.post("plugin/plan", url.Values{"name": {"t-deleted"}, "plan": {"pro"}}).want(404, "no plugin t-deleted")
	form := manager.get("plugin/try?name=t-a").form("plugin/try")
	form.Set("body", "my text")
	manager.post("plugin/try", form).want(200, "outcome: committed", "my text")
	form.Set("delay", "1s")
	manager.post("plugin/try", form).want(400, "takes no delay", "my text", "Run without committing")
}
