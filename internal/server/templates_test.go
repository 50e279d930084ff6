package server

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/plugin/deploy"
	"parley/internal/testkit/redistest"
)

func TestAFirstDeployCreatesOnePluginOnAllHosts(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	other := x.addHost("b", oneTemplate)
	var deploys sync.WaitGroup
	for _, through := range []*reloadRig{x.reloadRig, other} {
		deploys.Go(func() {
			req := api.DeployRequest{Plugin: "t-a", Module: []byte(module("1")), Wait: time.Minute}
			result, err := admin.New(through.Client()).DeployPlugin(t.Context(), req, nil)
			if err != nil || result.Incomplete != "" || len(result.Deployed.Hosts) != 2 {
				t.Errorf("got %+v, %v", result, err)
			}
		})
	}
	deploys.Wait()
	x.run("t-a", "")
	if q := x.info("t-a"); x.names() != "t-a" || q.MaxSize != 8<<20 || !q.WaitOnFullTarget {
		t.Errorf("got the plugins %q and the queue %+v", x.names(), q.QueueSettings)
	}
}

func TestAFirstDeployThatIsRejectedLeavesNothing(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `{queues: [{name: t-taken}], plugin_templates: [{name: "t-*", max_plugins: 1, module_bytes: 1KiB}]}`)
	for _, c := range []struct{ name, code, want string }{
		{"t-a", "no module", "WebAssembly"},
		{"t-a", module("1") + "\x00\x80\x10\x00" + strings.Repeat("x", 2047), "raise module_bytes"},
		{"t-taken", module("1"), "never takes a queue over"},
		{"t-a:b", module("1"), "up to 64 letters"},
		{"u-a", module("1"), "no host serves"},
	} {
		_, err := x.tryDeploy(c.name, c.code)
		wantError(t, err, c.want)
	}
	result, err := x.tryDeploy("t-a", brokenModule)
	if err != nil || result.Deployed.Status != api.RolloutRefused || !strings.Contains(result.Incomplete, "was not created") {
		t.Fatalf("got %+v, %v", result, err)
	}
	modules, _ := x.redis.Client(t).Keys(t.Context(), "*module:*").Result()
	if x.names() != "" || x.isDefined("t-a") || len(modules) > 0 {
		t.Errorf("it left the plugins %q, its queue or the modules %v", x.names(), modules)
	}
	x.deploy("t-a", module("1"))
	_, err = x.tryDeploy("t-b", module("1"))
	wantError(t, err, "max_plugins")
}

// The connection is cut at each command in turn, as a kill would.
func TestAnInterruptedFirstDeployLeavesAllOrNothing(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	operator, outcomes := x.admin, map[bool]int{}
	for n := 1; ; n++ {
		name, proxy := fmt.Sprint("t-", n), redistest.NewProxy(t, x.redis.Addr())
		x.connect(proxy.URL())
		held := proxy.HoldReply(redistest.Nth(n, func([]string) bool { return true }))
		ctx, kill := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func(a *admin.Admin) {
			_, err := a.DeployPlugin(ctx, api.DeployRequest{Plugin: name, Module: []byte(module(name))}, nil)
			ended <- err
		}(x.admin)
		select {
		case <-held.Hit():
			kill()
			proxy.Down()
			held.Release()
			<-ended
		case err := <-ended:
			kill()
			if x.must(err); outcomes[true] == 0 || outcomes[false] == 0 {
				t.Errorf("the cuts did not fall on both sides: %v", outcomes)
			}
			return
		}
		x.admin = operator
		d, err := x.broker.Deployment(t.Context(), name)
		x.must(err)
		queues, err := x.admin.QueueNames(t.Context())
		x.must(err)
		exists := d.Digest != ""
		if outcomes[exists]++; exists != strings.Contains(strings.Join(queues, " ")+" ", name+" ") {
			t.Fatalf("%s has the version %q, and the queues are %v", name, d.Digest, queues)
		}
		if exists {
			redistest.Eventually(t, name+" to take a message", func() bool {
				_, err := x.broker.Send(t.Context(), name, broker.Outgoing{})
				return err == nil
			})
			x.awaitDrained(name)
		}
	}
}

func TestAnIdlePluginIsLoadedByWhateverBecomesReady(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	for _, name := range []string{"t-sent", "t-delayed", "t-paused", "t-waiting", "t-idle"} {
		x.deploy(name, module(name))
	}
	redistest.Eventually(t, "plugins that were only tried to be unloaded", func() bool { return x.listed() == "" })
	if q, err := x.admin.Queue(t.Context(), "t-idle"); err != nil || fmt.Sprint(q.Hosts) != "[a]" || q.Health != api.HealthOK {
		t.Errorf("an idle plugin's queue must count as served: %+v, %v", q.QueueState, err)
	}
	if detail, err := x.admin.Plugin(t.Context(), api.PluginRequest{Plugin: "t-idle"}); err != nil || !strings.Contains(fmt.Sprint(detail.Capabilities), "queue:t-idle") {
		t.Errorf("an idle plugin must show its grants: %v, %v", detail.Capabilities, err)
	}
	_, err := x.admin.SetQueueStatus(t.Context(), "t-paused", broker.QueueReceiveDisabled)
	x.must(err)
	x.send("t-paused", broker.Outgoing{})
	x.run("t-sent", "")
	x.send("t-delayed", broker.Outgoing{Delay: 300 * time.Millisecond})
	x.awaitDrained("t-delayed")
	if loaded := x.Host().Monitors(); len(loaded) != 2 || x.monitor("t-sent").Units != 1 {
		t.Errorf("want one attempt, and only two plugins loaded: %+v", loaded)
	}
	_, err = x.admin.SetQueueStatus(t.Context(), "t-paused", broker.QueueActive)
	x.must(err)
	x.awaitDrained("t-paused")

	x.stop()
	x.send("t-waiting", broker.Outgoing{})
	x.reloadRig = x.addHost("b", oneTemplate)
	if x.awaitDrained("t-waiting"); x.monitor("t-idle").Plugin != "" {
		t.Error("a start has loaded an idle plugin")
	}
}

func TestAnIdlePluginGetsItsMessageWithoutANotification(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	x.deploy("t-a", module("1"))
	x.stop()
	proxy := redistest.NewProxy(t, x.redis.Addr())
	defer proxy.DropNotifications()()
	x.reloadRig = newReloadRig(t).start(oneTemplate, Options{Redis: client.Options{URL: proxy.URL()}})
	x.deploy("t-b", module("1"))
	x.run("t-a", "")
}

// A host is announced before it watches, so a deploy in between waits for it.
func TestAWatchReportsADeployFromJustBeforeItBegan(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	x.deploy("t-a", module("1"))
	x.stop()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	_ = inclient.Store(x.admin.Client()).WatchDeployments(ctx, func(plugin string) {
		if plugin == "t-a" {
			stop()
		}
	})
	if !errors.Is(ctx.Err(), context.Canceled) {
		t.Errorf("t-a was not reported: %v", ctx.Err())
	}
}

func TestABrokenVersionIsReportedAndRolledBack(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	x.deploy("t-a", module("1"))
	x.deploy("t-a", module("2"))
	req := api.DeployRequest{Plugin: "t-a", Module: []byte(brokenModule)}
	redistest.Eventually(t, "a deploy to end before the host's rejection", func() bool { // it does not wait, so the version stays deployed
		result, err := x.admin.DeployPlugin(t.Context(), req, nil)
		x.must(err)
		return result.Deployed.Status != api.RolloutRefused
	})
	redistest.Eventually(t, "it to be unloaded", func() bool { return x.hasLogged("cannot run here") && x.listed() == "" })
	plugins, err := x.admin.Plugins(t.Context())
	if x.must(err); plugins[0].Hosts[0].Refused != plugins[0].SHA256 || plugins[0].Hosts[0].SHA256 != deploy.Digest([]byte(module("2"))) {
		t.Errorf("an idle plugin hides its rejected version: %+v", plugins[0])
	}
	if got := x.history("t-a"); got != "refused runs kept" {
		t.Errorf("the history has %s", got)
	}
	if !x.plugins.Started() {
		t.Error("the host is not ready")
	}
	x.deploy("t-a", module("3"))
	result, err := x.admin.RollBackPlugin(t.Context(), api.RollbackRequest{Plugin: "t-a", Wait: time.Minute}, nil)
	if want := deploy.Digest([]byte(module("2"))); err != nil || result.Incomplete != "" || result.Deployed.SHA256 != want {
		t.Fatalf("a rollback must skip what never ran: %+v, %v", result, err)
	}
	result, err = x.admin.DeployPlugin(t.Context(), api.DeployRequest{Plugin: "t-a", Module: []byte(module("4")), Canary: 0.5, Wait: time.Minute}, nil)
	if err != nil || result.Incomplete != "" {
		t.Fatalf("got %+v, %v", result, err)
	}
	redistest.Eventually(t, "the canary to get a message", func() bool {
		x.run("t-a", "")
		trial, _ := x.admin.PluginTrial(t.Context(), "t-a")
		return trial.Units > 0
	})
}

func TestARollbackNeverLeadsToARejectedFirstVersion(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `{queues: [{name: q}], plugins: [{name: p, queue: q}], plugin_templates: [{name: "t-*"}]}`)
	_, err := x.trySet("t-a", map[string]*string{"k": new("v")}, nil)
	x.must(err)
	for _, plugin := range []string{"t-a", "p"} {
		if result, err := x.tryDeploy(plugin, brokenModule); err != nil || result.Deployed.Status != api.RolloutRefused {
			t.Fatalf("got %+v, %v", result, err)
		}
		x.deploy(plugin, module("1"))
		_, err = x.admin.RollBackPlugin(t.Context(), api.RollbackRequest{Plugin: plugin}, nil)
		wantError(t, err, "had no version before")
	}
}

func TestOldVersionsGiveWayToModuleBytes(t *testing.T) {
	t.Parallel()
	size := len(module("1"))
	x := newTemplateRig(t, fmt.Sprintf(`plugin_templates: [{name: "t-*", module_bytes: %d}]`, 3*size))
	for i := range 5 {
		x.deploy("t-a", module(fmt.Sprint(i)))
	}
	modules, _ := x.redis.Client(t).Keys(t.Context(), "*module:*").Result()
	if len(modules) != 3 {
		t.Errorf("got the modules %v", modules)
	}
	_, err := x.tryDeploy("t-a", module(strings.Repeat("x", size+2)))
	wantError(t, err, "those that a rollback")
}

func TestAChangeOfATemplateReachesItsPlugins(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	const plugins = 102 // more than one step aligns
	for i := range plugins {
		_, err := x.trySet(fmt.Sprint("t-", i), map[string]*string{"k": new("v")}, nil)
		x.must(err)
	}
	x.deploy("t-0", module("1"))
	x.run("t-0", "")
	const changed = `{name: f, plugin_templates: [{name: "t-*", max_queue_readers: 7, queue: {max_delivery_count: 3}}]}`
	if got := x.plan(changed, false); !strings.Contains(got, "queue.max_delivery_count 10 → 3; applies to 102 plugins") {
		t.Errorf("got the plan %s", got)
	}
	x.must(x.reloadWith(changed))
	for i := range plugins {
		if got := x.redis.Client(t).HGet(t.Context(), fmt.Sprintf("{default/t-%d}:meta", i), "maxdel").Val(); got != "3" {
			t.Fatalf("t-%d runs with max_delivery_count %q", i, got)
		}
	}
	redistest.Eventually(t, "the new limit", func() bool {
		x.run("t-0", "")
		return x.monitor("t-0").MaxReaders == 7
	})

	for yaml, want := range map[string]string{
		`{name: f, plugin_templates: [{name: "t-*", queue: {jobs: {}}}]}`:                  "cannot be turned on or off",
		`{name: f, plugin_templates: [{name: "t-x*"}]}`:                                    "overlaps",
		`{name: f, queues: [{name: t-1}]}`:                                                 "belongs to a template's plugin",
		`{name: f, queues: [{name: q}], plugins: [{name: t-1, queue: q, source: m.wasm}]}`: "would take over",
	} {
		wantError(t, x.reloadWith(yaml), want)
	}
	wantError(t, x.broker.DeleteQueue(t.Context(), "t-1"), "parley plugin delete t-1")

	const removed = `{name: f, plugin_templates: []}`
	if got := x.plan(removed, true); !strings.Contains(got, "keeps 102 plugins") || strings.Contains(got, "t-1") {
		t.Errorf("got the plan %s", got)
	}
	x.must(x.reloadWith(removed))
	redistest.Eventually(t, "its plugins to stop", func() bool { return x.listed() == "" })
	x.send("t-0", broker.Outgoing{})
	if page, err := x.admin.SearchPlugins(t.Context(), api.PluginQuery{Search: "T-0"}); err != nil || !strings.Contains(page.Plugins[0].Error, "no live host") {
		t.Errorf("got %+v, %v", page, err)
	}
	x.must(x.reloadWith(changed))
	x.awaitDrained("t-0")
}

func (x *templateRig) plan(yaml string, prune bool) string {
	x.t.Helper()
	f, err := config.Parse("f.yaml", []byte(yaml))
	x.must(err)
	defs, err := f.Resolve(x.t.Context(), inclient.Store(x.admin.Client()))
	x.must(err)
	defs.Origin.Prune = prune
	changes, err := x.admin.PreviewApply(x.t.Context(), defs)
	x.must(err)
	return fmt.Sprint(changes)
}

func TestPluginsArePagedAndScoped(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `{queues: [{name: q}], plugins: [{name: p, queue: q, source: m.wasm}], plugin_templates: [{name: "t-*"}]}`)
	for _, name := range []string{"t-a1", "t-b", "t-a2"} {
		x.deploy(name, module("1"))
	}
	var pages []string
	for query := (api.PluginQuery{Limit: 3}); ; {
		page, err := x.admin.SearchPlugins(t.Context(), query)
		x.must(err)
		pages = append(pages, fmt.Sprint(page.Plugins[0].Plugin, "+", len(page.Plugins)-1, page.Plugins[0].Template))
		if query.After = page.Next; page.Next == "" {
			break
		}
	}
	if got := fmt.Sprint(pages); got != "[p+2 t-b+0t-*]" {
		t.Errorf("got the pages %s", got)
	}
	manager := admin.WithPrincipal(t.Context(), api.Principal{Name: "m", Role: api.RoleManage, Scopes: []string{"t-a*", "p"}})
	deployer := admin.WithPrincipal(t.Context(), api.Principal{Name: "d", Role: api.RoleDeploy, Plugins: []string{"t-a*"}})
	for _, ctx := range []context.Context{manager, deployer} {
		if plugins, err := x.admin.Plugins(ctx); err != nil || len(plugins) != 2 {
			t.Errorf("got %+v, %v", plugins, err)
		}
	}
	set := func(ctx context.Context, plugin string) error {
		_, err := x.admin.SetPluginValues(ctx, api.PluginValuesRequest{Plugin: plugin, Config: map[string]*string{"k": new("v")}})
		return err
	}
	_, foreignLogs := x.admin.Plugin(manager, api.PluginRequest{Plugin: "t-b"})
	for i, err := range []error{
		foreignLogs, set(deployer, "t-b"), set(manager, "t-a1"), x.admin.DeletePlugin(deployer, "t-a1"), x.admin.DeletePlugin(manager, "t-b"), x.admin.DeletePlugin(manager, "p"),
	} {
		if !broker.ErrForbidden.Is(err) {
			t.Errorf("%d: got %v", i, err)
		}
	}
	x.must(set(deployer, "t-a3"))
	x.must(x.admin.DeletePlugin(manager, "t-a1"))
	_, err := x.admin.Plugin(manager, api.PluginRequest{Plugin: "t-a1"})
	wantError(t, err, "no template has created")
	wantError(t, set(t.Context(), "p"), "config file")
}

func TestADeletedPluginLeavesOnlyItsName(t *testing.T) {
	t.Parallel()
	const yaml = `plugin_templates: [{name: "t-*", secret_key: "env:FIRST", queue: {jobs: {}}}]`
	x := newTemplateRig(t, yaml)
	x.addHost("b", yaml)
	x.deploy("t-gone", module("own"))
	x.setSecret("t-gone", "a secret value")
	x.deploy("t-stays", module("other"))
	x.run("t-gone", "")
	x.send("t-gone", broker.Outgoing{Delay: time.Hour})
	plan, err := x.admin.PlanDeletePlugin(t.Context(), "t-gone")
	if got := fmt.Sprint(plan.Destroys); err != nil || !strings.Contains(got, "1 secret") || !strings.Contains(got, "1 message") {
		t.Errorf("got %s, %v", got, err)
	}
	x.must(x.admin.DeletePlugin(t.Context(), "t-gone"))
	x.run("t-stays", "")
	x.stop() // which writes what the host has not written yet
	named := regexp.MustCompile(`^\{default\}:(events|entities|entities:changes|template_plugins:changed|history:.*|usage:\d+)$`)
	for _, key := range append(x.keysWith("t-gone"), x.keysWith(deploy.Digest([]byte(module("own"))))...) {
		if !named.MatchString(key) {
			t.Errorf("%s is left", key)
		}
	}
	x.deploy("t-gone", module("next"))
	detail, err := x.admin.Plugin(t.Context(), api.PluginRequest{Plugin: "t-gone"})
	if err != nil || detail.Total.Attempts != 0 || len(detail.Values.Secrets) != 0 || x.info("t-gone").Counts.Total != 0 {
		t.Errorf("the next of its name has inherited something: %+v, %v", detail, err)
	}
}

func TestAnImportHasTheTemplatesPlugins(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	x.deploy("t-a", module("1"))
	x.stop()
	x.send("t-a", broker.Outgoing{})
	var file bytes.Buffer
	_, err := x.admin.Export(t.Context(), &file, nil)
	x.must(err)
	x.redis = redistest.Start(t)
	_, err = admin.Import(t.Context(), client.Options{URL: x.redis.URL()}, bytes.NewReader(file.Bytes()), admin.ImportOptions{})
	x.must(err)
	x.connect(x.redis.URL())
	x.reloadRig = x.addHost("b", oneTemplate)
	x.awaitDrained("t-a")
}

func TestTemplatesRunOnTheEmbeddedServer(t *testing.T) {
	t.Parallel()
	c, err := client.OpenEmbedded(t.Context(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	x := &templateRig{reloadRig: newReloadRig(t).start(oneTemplate, Options{Client: c}), admin: admin.New(c)}
	x.deploy("t-a", module("1"))
	x.run("t-a", "")
	if x.must(x.admin.DeletePlugin(t.Context(), "t-a")); x.names() != "" {
		t.Errorf("got %s", x.names())
	}
}
