package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// newFleetRig returns once each host knows the others.
func newFleetRig(t *testing.T, hosts int, yaml string) (*templateRig, []*reloadRig) {
	x := newTemplateRig(t, yaml)
	all := []*reloadRig{x.reloadRig}
	for i := 1; i < hosts; i++ {
		all = append(all, x.addHost(fmt.Sprint("host-", i), yaml))
	}
	for _, h := range all {
		h.placement.Join(t.Context())
	}
	return x, all
}

func havingLoaded(hosts []*reloadRig, plugin string) []*reloadRig {
	return slices.DeleteFunc(slices.Clone(hosts), func(h *reloadRig) bool { return h.monitor(plugin).Plugin == "" })
}

func TestADeployIsTriedOnTwoHosts(t *testing.T) {
	t.Parallel()
	x, hosts := newFleetRig(t, 5, oneTemplate)
	result, err := x.tryDeploy("t-a", brokenModule)
	if err != nil || result.Deployed.Status != api.RolloutRefused || len(result.Refusals) != 2 || !strings.HasSuffix(result.Incomplete, "the plugin was not created") {
		t.Errorf("a version that does not start gave %+v, %v", result, err)
	}
	for n := range 5 {
		plugin := fmt.Sprint("t-", n)
		if reported := x.deploy(plugin, module(plugin)).Deployed.Hosts; len(reported) != 5 {
			t.Errorf("the hosts are %+v", reported)
		}
		if tried := len(havingLoaded(hosts, plugin)); tried > 2 {
			t.Errorf("%d hosts have tried %s", tried, plugin)
		}
	}
	for plugin, req := range map[string]api.DeployRequest{"t-0": {Shadow: true}, "t-1": {Canary: 0.5}} {
		req.Plugin, req.Module, req.Wait = plugin, []byte(module("next")), time.Minute
		if result, err := x.admin.DeployPlugin(t.Context(), req, nil); err != nil || result.Incomplete != "" {
			t.Errorf("the trial of %s gave %q, %v", plugin, result.Incomplete, err)
		}
	}
}

// idlePluginsRig has plugins that no host has loaded.
func idlePluginsRig(t *testing.T, hosts, plugins int) (*templateRig, []*reloadRig) {
	x := newTemplateRig(t, oneTemplate)
	for n := range plugins {
		x.deploy(fmt.Sprint("t-", n), module("1"))
	}
	x.stop()
	var all []*reloadRig
	for i := range hosts {
		all = append(all, x.addHost(fmt.Sprint("host-", i), oneTemplate))
	}
	for _, h := range all {
		h.placement.Join(t.Context())
	}
	return x, all
}

func TestHostsDivideQuietPlugins(t *testing.T) {
	t.Parallel()
	const plugins = 12
	x, hosts := idlePluginsRig(t, 3, plugins)
	copies := 0
	for n := range plugins {
		for range 3 {
			x.run(fmt.Sprint("t-", n), "")
		}
		copies += len(havingLoaded(hosts, fmt.Sprint("t-", n)))
	}
	if copies > plugins*3/2 { // on a busy machine, a second host may have to help
		t.Errorf("%d plugins have %d loaded copies", plugins, copies)
	}
}

func TestWorkThatTheFirstHostLeavesRecruitsAnother(t *testing.T) {
	t.Parallel()
	x, hosts := idlePluginsRig(t, 2, 1)
	x.run("t-0", "")
	x.must(havingLoaded(hosts, "t-0")[0].Host().Activate("t-0", false))
	x.run("t-0", "") // the other host loads the plugin
	x.run("t-0", "") // and then opens a reader
}

func TestAQuietQueueOfTheFileIsServedThoughItsFirstHostIsPaused(t *testing.T) {
	t.Parallel()
	x, hosts := newFleetRig(t, 2, `{queues: [{name: q}], plugins: [{name: p, queue: q, source: m.wasm}]}`)
	for i, h := range hosts {
		x.must(h.Host().Activate("q", false))
		hosts[1-i].handles("p", "q")
		x.must(h.Host().Activate("q", true))
	}
}

func TestADeployAndAScrapeReadNoOtherPluginsReports(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `{queues: [{name: q}, {name: unread}], plugins: [{name: p, queue: q, source: m.wasm}], plugin_templates: [{name: "t-*"}]}`)
	ctx, rdb := t.Context(), x.redis.Client(t)
	x.send("unread", broker.Outgoing{})
	// A report that cannot be decoded shows who reads it.
	x.must(x.broker.PublishHost(ctx, model.HostReport{Name: "other", Monitors: []model.MonitorReport{{Queue: "t-other", Plugin: "t-other"}}}, time.Hour))
	x.must(rdb.HSet(ctx, "{default}:host:other", "t-other", "{").Err())
	for _, plugin := range []string{"t-a", "t-a", "p"} {
		x.deploy(plugin, module(time.Now().String()))
	}
	_, err := x.measure(ctx)
	x.must(err)
}
