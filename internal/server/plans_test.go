package server

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

const withPlans = `{name: f, plugin_templates: [{name: "t-*", limits: {time: 7s, memory: 16MiB}, max_queue_readers: 2, module_bytes: 1KiB,
  queue: {max_size: 4KiB, max_message_size: 1KiB, max_delivery_count: 3},
  plans: {pro: {limits: {time: 9s}, max_queue_readers: 5, module_bytes: 1MiB, queue: {max_size: 1MiB}}}}]}`

func (x *templateRig) trySetPlan(as api.Principal, plugin, plan string) error {
	values, err := x.admin.SetPluginValues(admin.WithPrincipal(x.t.Context(), as), api.PluginValuesRequest{Plugin: plugin, Plan: &plan, Wait: time.Minute})
	if err == nil && (values.Incomplete != "" || values.Plan != plan) {
		return fmt.Errorf("got %+v", values)
	}
	return err
}

func (x *templateRig) setPlan(plugin, plan string) {
	x.t.Helper()
	x.must(x.trySetPlan(api.Principal{Role: api.RoleManage}, plugin, plan))
}

// wantLimits compares the readers and the time limit that a plugin's host reports, and the settings of its queue.
func (x *templateRig) wantLimits(plugin, want string) {
	x.t.Helper()
	detail, err := x.admin.Plugin(x.t.Context(), api.PluginRequest{Plugin: plugin})
	x.must(err)
	q := x.info(plugin)
	if got := fmt.Sprint(detail.Hosts[0].MaxWorkers, q.MaxSize>>10, q.MaxDelivery); got != want {
		x.t.Errorf("%s: got the readers, KiB and deliveries %s, want %s", plugin, got, want)
	}
}

func TestAPlanChangesUnderLoadAndKeepsMessagesAndState(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, withPlans)
	x.deploy("t-a", module("1"))
	x.deploy("t-b", module("1"))
	_, err := x.admin.SetSessionState(t.Context(), "t-a", "s", "k", []byte("v"))
	x.must(err)
	var sender sync.WaitGroup
	sent, done := int64(0), make(chan struct{})
	sender.Go(func() {
		for tick := time.Tick(2 * time.Millisecond); ; <-tick {
			if _, err := inclient.Store(x.admin.Client()).Send(t.Context(), "t-a", broker.Outgoing{}); err != nil {
				t.Error(err)
			}
			sent++
			select {
			case <-done:
				return
			default:
			}
		}
	})
	for _, plan := range []string{"pro", "", "pro"} {
		x.setPlan("t-a", plan)
	}
	close(done)
	sender.Wait()
	x.awaitDrained("t-a")
	x.awaitUsage("t-a", func(u api.PluginUsage) bool { return u.Messages == sent })
	if state, err := x.admin.SessionState(t.Context(), "t-a", "s"); err != nil || len(state) != 1 {
		t.Errorf("got the state %v, %v", state, err)
	}
	x.run("t-a", "")
	redistest.Eventually(t, "the plan's limits", func() bool {
		m := x.monitor("t-a")
		return m.Limits.Time == 9*time.Second && m.Limits.Memory == 16<<20
	})
	x.wantLimits("t-a", "5 1024 3")
	x.wantLimits("t-b", "2 4 3")

	x.setPlan("t-new", "pro") // it creates the plugin
	x.wantLimits("t-new", "5 1024 3")
	_, err = x.trySet("t-a", map[string]*string{"k": new("v")}, nil)
	x.must(err)
	x.must(x.reloadWith(strings.Replace(withPlans, "max_delivery_count: 3", "max_delivery_count: 4", 1)))
	x.wantLimits("t-a", "5 1024 4")
	x.must(x.reloadWith(strings.Replace(withPlans, "max_size: 1MiB", "max_size: 2MiB", 1)))
	x.wantLimits("t-a", "5 2048 3")
	x.wantLimits("t-b", "2 4 3")
}

func TestAPlanBoundsModulesAndADowngradeDeletesNothing(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, withPlans)
	large := module("1") + "\x00\x80\x10\x00" + strings.Repeat("x", 2047) // a custom section
	_, err := x.tryDeploy("t-a", large)
	wantError(t, err, "raise module_bytes")
	x.setPlan("t-a", "pro")
	x.deploy("t-a", large)
	later := broker.Outgoing{Body: make([]byte, 900), Delay: time.Hour}
	for range 10 {
		x.send("t-a", later)
	}
	x.setPlan("t-a", "")
	if _, err := inclient.Store(x.admin.Client()).Send(t.Context(), "t-a", later); broker.KindOf(err) != broker.ErrorQuota || x.info("t-a").Counts.Scheduled != 10 {
		t.Errorf("got %v and %+v", err, x.info("t-a").Counts)
	}
}

func TestOnlyATokenForTheWholeTemplateChangesAPlan(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, withPlans)
	x.setPlan("t-a", "pro")
	for pattern, isAllowed := range map[string]bool{"t-a": false, "t-a*": false, "*a": false, "t-*": true, "*": true} {
		for _, plan := range []string{"", "pro"} {
			if err := x.trySetPlan(api.Principal{Role: api.RoleDeploy, Plugins: []string{pattern}}, "t-a", plan); (err == nil) != isAllowed {
				t.Errorf("a token for %s: got %v", pattern, err)
			}
		}
	}
	wantError(t, x.trySetPlan(api.Principal{Role: api.RoleManage, Scopes: []string{"t-a"}}, "t-a", ""), "unscoped")
	for _, plugin := range []string{"t-a", "t-absent"} {
		wantError(t, x.trySetPlan(api.Principal{Role: api.RoleManage}, plugin, "gold"), `no plan "gold"; its plans are: pro`)
	}
	if x.names() != "t-a" {
		t.Errorf("got the plugins %s", x.names())
	}
}

func TestAPlanInUseStaysAndAHostWithoutItSaysSo(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, withPlans)
	x.deploy("t-a", module("1"))
	x.setPlan("t-a", "pro")
	wantError(t, x.reloadWith(oneTemplate), "would lose the plan pro, which plugin t-a has")
	x.stop()
	old := newReloadRig(t).start(oneTemplate, Options{Name: "old", NoApply: true, Redis: client.Options{URL: x.redis.URL()}})
	x.send("t-a", broker.Outgoing{})
	redistest.Eventually(t, "the host to say why", func() bool { return old.hasLogged("its plan pro is not in this config file") })
	if x.info("t-a").Counts.Ready != 1 {
		t.Errorf("got %+v", x.info("t-a").Counts)
	}
	wantError(t, x.trySetPlan(api.Principal{Role: api.RoleManage}, "t-b", "pro"), "host old would not run plugin t-b")
	x.setPlan("t-a", "")
	x.awaitDrained("t-a")
}

func TestAPlanWithTooLittleMemoryForTheModuleIsRejected(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `{host: {cache: CACHE}, plugin_templates: [{name: "t-*", plans: {tiny: {limits: {memory: 1MiB}}}}]}`)
	x.deploy("t-a", tenantModule(t))
	if err := x.trySetPlan(api.Principal{Role: api.RoleManage}, "t-a", "tiny"); err == nil || !strings.Contains(err.Error(), "could not start") {
		t.Errorf("got %v", err)
	}
}
