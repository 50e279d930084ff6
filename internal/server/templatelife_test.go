package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/diagnose/stranded"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func sha256Of(code string) string { return deploy.Digest([]byte(code)) }

// withManifest returns a module with a manifest in JSON.
func withManifest(code, manifest string) string {
	const name = "parley.manifest"
	return code + string([]byte{0, byte(1 + len(name) + len(manifest)), byte(len(name))}) + name + manifest
}

// history returns the status of each version.
func (x *templateRig) history(plugin string) string {
	x.t.Helper()
	versions, err := x.admin.PluginVersions(x.t.Context(), plugin)
	x.must(err)
	var all []string
	for _, v := range versions {
		all = append(all, v.Status)
	}
	return strings.Join(all, " ")
}

func (x *templateRig) modules() int {
	keys, err := x.redis.Client(x.t).Keys(x.t.Context(), "*module:*").Result()
	x.must(err)
	return len(keys)
}

func (x *templateRig) record(plugin string) string {
	d, err := x.broker.Deployment(x.t.Context(), plugin)
	x.must(err)
	text, _ := json.Marshal(d)
	return string(text)
}

func TestARejectedDeployChangesNothing(t *testing.T) {
	t.Parallel()
	needsSecret := withManifest(module("4"), `{"name":"n","abi":1,"capabilities":["secret:TOKEN"]}`)
	x := newTemplateRig(t, fmt.Sprintf(`plugin_templates: [{name: "t-*", secret_key: "env:FIRST", module_bytes: %d}]`, 3*len(module("1"))+len(needsSecret)-1))
	x.deploy("t-a", module("1"))
	x.deploy("t-a", module("2"))
	_, err := x.admin.DeployPlugin(t.Context(), api.DeployRequest{Plugin: "t-a", Module: []byte(module("3")), Canary: 0.5, Wait: time.Minute}, nil)
	x.must(err)
	before := x.record("t-a")
	for _, req := range []api.DeployRequest{{}, {Canary: 0.1}, {Shadow: true}} {
		req.Plugin, req.Module, req.Wait = "t-a", []byte(needsSecret), time.Minute
		result, err := x.admin.DeployPlugin(t.Context(), req, nil)
		if err != nil || !strings.HasSuffix(result.Incomplete, "nothing was changed") || strings.Contains(result.Incomplete, "rollback") {
			t.Fatalf("got %q, %v", result.Incomplete, err)
		}
		if after := x.record("t-a"); after != before || x.modules() != 3 {
			t.Fatalf("it has %d modules, and has changed\n%s to\n%s", x.modules(), before, after)
		}
	}
	x.setSecret("t-a", "now it is there")
	x.run("t-a", "")
	if q, err := x.admin.Queue(t.Context(), "t-a"); err != nil || q.Health != api.HealthOK || x.history("t-a") != "canary runs kept" {
		t.Errorf("the history has %s, and the queue is %s: %s, %v", x.history("t-a"), q.Health, q.HealthDetail, err)
	}
	x.deploy("t-a", needsSecret)
	if x.modules() != 3 {
		t.Errorf("an accepted deploy has left %d modules", x.modules())
	}
}

func TestTheAdvisedGrantIsAcceptedInATemplate(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `plugin_templates: [{name: "t-*"}]`)
	code := withManifest(module("1"), `{"name":"n","abi":1,"capabilities":["http:https://example.com"]}`)
	result, err := x.tryDeploy("t-a", code)
	advice := regexp.MustCompile(`add (capabilities: .*\]) to the template "t-\*", if all`).FindStringSubmatch(result.Incomplete)
	if err != nil || advice == nil {
		t.Fatalf("got %q, %v", result.Incomplete, err)
	}
	x.must(x.reloadWith(`plugin_templates: [{name: "t-*", ` + advice[1] + `}]`))
	x.deploy("t-a", code)
}

func TestARejectedDeploySaysThatItWithdrewAnEarlierOne(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `plugin_templates: [{name: "t-*"}]`)
	x.deploy("t-a", module("1"))
	was, err := x.broker.Deployment(t.Context(), "t-a")
	x.must(err)
	digest, err := x.broker.StoreModule(t.Context(), []byte(brokenModule))
	x.must(err)
	_, err = x.broker.ChangeDeployment(t.Context(), was, was.Deploy(model.DeployedVersion{Digest: digest, Bytes: len(brokenModule), Unstarted: true}))
	x.must(err)
	if result, err := x.tryDeploy("t-a", brokenModule); err != nil || !strings.HasSuffix(result.Incomplete, "was withdrawn") || x.history("t-a") != "runs" {
		t.Errorf("got %q, %v, and the history %s", result.Incomplete, err, x.history("t-a"))
	}
}

func TestARunningModuleStaysInACacheThatIsTooSmall(t *testing.T) {
	t.Parallel()
	cache := filepath.Join(t.TempDir(), "cache")
	x := newTemplateRig(t, fmt.Sprintf(`{host: {cache: '%s', cache_size: 1MiB}, plugin_templates: [{name: "t-*"}]}`, cache))
	code := module("1") + "\x00\x80\x80\x80\x01" + strings.Repeat("\x00", 2<<20) // a custom section of 2 MiB
	x.deploy("t-a", code)
	if _, err := os.Stat(filepath.Join(cache, "modules", sha256Of(code)+".wasm")); err != nil {
		t.Error(err)
	}
}

func TestAHostThatMissedAChangeOfOwnerRunsNoOldCode(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `plugin_templates: [{name: "t-*"}]`)
	x.deploy("t-a", module("1"))
	x.run("t-a", "")
	confirmedBy := time.Now()
	redistest.Eventually(t, "the host's last check to be a second old", func() bool { return time.Since(confirmedBy) > time.Second })
	d, err := x.broker.Deployment(t.Context(), "t-a")
	x.must(err)
	redis := x.redis.Client(t)
	key := redis.Keys(t.Context(), "*template_plugins").Val()[0]
	successor := strings.NewReplacer(d.Own.Stamp, "another", `"digest":"`+d.Digest, `"digest":"`).Replace(redis.HGet(t.Context(), key, "t-a").Val())
	x.must(redis.HSet(t.Context(), key, "t-a", successor).Err()) // no host is told
	x.send("t-a", broker.Outgoing{})
	redistest.Eventually(t, "the unload", func() bool { return len(x.plugins.Monitors()) == 0 })
	if left := x.list("t-a"); len(left) != 1 || left[0].DeliveryCount != 0 {
		t.Errorf("the queue has %+v", left)
	}
}

func TestDeploysThatNoHostTriedKeepTheVersionThatRan(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, fmt.Sprintf(`plugin_templates: [{name: "t-*", module_bytes: %d}]`, 2*len(module("1"))))
	x.deploy("t-a", module("1"))
	x.stop()
	for _, version := range []string{"2", "3", "4"} {
		_, err := x.admin.DeployPlugin(t.Context(), api.DeployRequest{Plugin: "t-a", Module: []byte(module(version))}, nil)
		x.must(err)
	}
	d, err := inclient.Store(x.admin.Client()).Deployment(t.Context(), "t-a")
	if want := []string{sha256Of(module("4")), sha256Of(module("1"))}; err != nil || !slices.Equal(d.WayBack(), want) || x.modules() != 2 {
		t.Errorf("got %v with %d modules, %v", d.WayBack(), x.modules(), err)
	}
}

func TestIdleHostsTryAnEarlierVersionThatIsDeployedAgain(t *testing.T) {
	t.Parallel()
	needsSecret := withManifest(module("1"), `{"name":"n","abi":1,"capabilities":["secret:TOKEN"]}`)
	x := newTemplateRig(t, `plugin_templates: [{name: "t-*", secret_key: "env:FIRST"}]`)
	x.setSecret("t-a", "it is there")
	x.deploy("t-a", needsSecret)
	x.deploy("t-a", module("2"))
	_, err := x.trySet("t-a", nil, map[string]*string{"TOKEN": nil})
	x.must(err)
	redistest.Eventually(t, "the unload", func() bool { return len(x.plugins.Monitors()) == 0 })
	if result, err := x.tryDeploy("t-a", needsSecret); err != nil || !strings.HasSuffix(result.Incomplete, "nothing was changed") || x.history("t-a") != "runs refused" {
		t.Fatalf("got %q, %v, and the history %s", result.Incomplete, err, x.history("t-a"))
	}
	x.run("t-a", "")
}

func TestAWebhookWaitsForItsPlugin(t *testing.T) {
	t.Parallel()
	const yaml = `{host: {api: {listen: "127.0.0.1:0"}}, plugin_templates: [{name: "t-*"}], webhooks: [{name: h, provider: hmac, queue: t-a, secret: "env:FIRST"}]}`
	x := newTemplateRig(t, yaml)
	x.deploy("t-a", module("1"))
	if status := deliverSigned(t, x.Server, firstKey); status != http.StatusCreated {
		t.Errorf("got %d", status)
	}
	x.must(x.admin.DeletePlugin(t.Context(), "t-a"))
	x.must(x.reloadWith(strings.Replace(yaml, "hmac,", "hmac, status: 202,", 1)))
	for _, h := range []*reloadRig{x.reloadRig, x.addHost("b", yaml)} {
		if status := deliverSigned(t, h.Server, firstKey); status != http.StatusServiceUnavailable || !h.hasLogged("unavailable until its plugin") {
			t.Errorf("got %d, or no warning", status)
		}
	}
}

func TestNothingOfADeletedPluginReachesItsSuccessor(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	called, answer := make(chan struct{}, 1), make(chan struct{})
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		called <- struct{}{}
		<-answer
		_, _ = w.Write([]byte("old-customer"))
	}))
	defer service.Close()
	release := sync.OnceFunc(func() { close(answer) })
	defer release()
	x := &templateRig{redis: redistest.Start(t), reloadRig: newReloadRig(t)}
	x.connect(x.redis.URL())
	x.write("router.wasm", tenantModule(t))
	x.reloadRig = x.addHost("a", fmt.Sprintf(`
host: {cache: CACHE, outbound: {allow_networks: [127.0.0.0/8]}}
queues: [{name: router, on_full_target: wait}]
plugins: [{name: router, queue: router, source: %s/router.wasm, capabilities: ["queue:t-*"]}]
plugin_templates: [{name: "t-*", max_queue_readers: 1, queue: {max_delivery_count: 1}, capabilities: ["http:%s"]}]`, x.dir, service.URL))
	x.deploy("t-a", tenantModule(t))
	x.run("t-a", "old-customer")
	owner := admin.WithPrincipal(t.Context(), api.Principal{Name: "owner", Role: api.RoleManage, Scopes: []string{"t-a"}})
	_, purge, err := x.admin.StartBulkAction(owner, api.BulkRequest{Purge: true, Queue: "t-a"})
	x.must(err)
	purge(owner)
	x.send("t-a", broker.Outgoing{Body: []byte("call " + service.URL)})
	<-called
	err = x.broker.SetStatus(t.Context(), "t-a", broker.QueueOff)
	x.must(err)
	const waiting = 20
	for i := range waiting {
		x.send("router", broker.Outgoing{Body: fmt.Append(nil, "start t-a old-customer-", i)})
	}
	redistest.Eventually(t, "the sends to wait", func() bool { return x.monitor("router").Settled[model.Committed] == waiting })

	var deletion sync.WaitGroup
	deletion.Go(func() { x.must(x.admin.DeletePlugin(t.Context(), "t-a")) })
	redistest.Eventually(t, "the plugin to stop receiving", func() bool { return x.monitor("t-a").Paused })
	release()
	deletion.Wait()
	if got := x.list("router/$Transfer/$DeadLetterQueue"); len(got) != waiting {
		t.Errorf("the router has %d transfer dead letters", len(got))
	}
	x.deploy("t-a", module("next"))
	x.run("t-a", "")
	if got := x.monitor("t-a").Units; got != 1 {
		t.Errorf("the successor got %d messages", got)
	}
	x.stop() // which writes what the host has not written yet
	if actions, err := x.admin.BulkActions(owner); err != nil || len(actions) > 0 {
		t.Errorf("got the bulk actions %+v, %v", actions, err)
	}
	for _, key := range x.keysWith("old-customer") {
		if !strings.Contains(key, "router") {
			t.Errorf("%s is left", key)
		}
	}
}

func TestVersionsThatFinishedWorkflowsHeldGiveWay(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, fmt.Sprintf(`plugin_templates: [{name: "t-*", queue: {jobs: {}}, module_bytes: %d}]`, 2*len(module("0"))))
	hold := func(i int) { // as the first attempt of a workflow does
		version := model.DeployedVersion{Digest: sha256Of(module(fmt.Sprint(i))), Bytes: len(module("0"))}
		x.must(x.broker.HoldVersion(t.Context(), model.HeldVersion{DeployedVersion: version, Plugin: "t-a", Queue: "t-a"}))
	}
	for i := range 6 {
		x.deploy("t-a", module(fmt.Sprint(i)))
		hold(i)
	}
	if x.modules() != 2 {
		t.Errorf("%d modules are stored", x.modules())
	}
	usage, err := x.admin.MemoryUsage(t.Context())
	if x.must(err); usage.Queues[0].Queue != "t-a" || usage.Queues[0].ModuleBytes != int64(2*len(module("0"))) {
		t.Errorf("got %+v", usage.Queues)
	}
	_, err = x.admin.SetQueueStatus(t.Context(), "t-a", broker.QueueReceiveDisabled)
	x.must(err)
	x.send("t-a", broker.Outgoing{}) // whose attempt may have begun a workflow on the older one
	_, err = x.tryDeploy("t-a", module("6"))
	wantError(t, err, "raise module_bytes")
}

func TestAHeldVersionIsNotWithdrawnWhenLaterOnesAreDropped(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, fmt.Sprintf(`plugin_templates: [{name: "t-*", queue: {jobs: {}}, module_bytes: %d}]`, 3*len(module("0"))))
	x.deploy("t-a", module("0"))
	first := model.DeployedVersion{Digest: sha256Of(module("0")), Bytes: len(module("0"))}
	x.must(x.broker.HoldVersion(t.Context(), model.HeldVersion{DeployedVersion: first, Plugin: "t-a", Queue: "t-a"}))
	_, err := x.admin.SetQueueStatus(t.Context(), "t-a", broker.QueueReceiveDisabled)
	x.must(err)
	x.send("t-a", broker.Outgoing{}) // so that the hold stays
	for i := range 4 {
		x.deploy("t-a", module(fmt.Sprint(i+1)))
	}
	d, err := x.broker.Deployment(t.Context(), "t-a")
	if x.must(err); len(d.History) != 3 || stranded.IsWithdrawn(&d, first.Digest) {
		t.Errorf("its workflows would move to the deployed version: %+v", d.History)
	}
}

func TestFirstDeploysBeyondMaxPluginsLeaveNoModule(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `plugin_templates: [{name: "t-*", max_plugins: 1}]`)
	operator, proxy := x.admin, redistest.NewProxy(t, x.redis.Addr())
	x.connect(proxy.URL())
	upload := proxy.HoldReply(func(command []string) bool { return strings.Contains(command[len(command)-1], "tardy") })
	var late sync.WaitGroup
	late.Go(func() {
		_, err := x.tryDeploy("t-late", module("tardy"))
		wantError(t, err, "max_plugins")
	})
	<-upload.Hit()
	_, err := operator.DeployPlugin(t.Context(), api.DeployRequest{Plugin: "t-a", Module: []byte(module("1"))}, nil)
	upload.Release()
	late.Wait()
	if err != nil || x.modules() != 1 {
		t.Errorf("%d modules are stored, %v", x.modules(), err)
	}
}

func (x *templateRig) awaitLossAdvice(want string) {
	x.t.Helper()
	redistest.Eventually(x.t, "the advice "+want, func() bool {
		incidents, _ := x.admin.NamespaceIncidents(x.t.Context())
		got := ""
		for _, incident := range incidents {
			if strings.HasPrefix(incident.Title, "Redis has lost") {
				got = incident.Remedy
			}
		}
		return strings.HasSuffix(got, want) && (got == "") == (want == "")
	})
}

// loseSince first lets the host read the plugins, since it cannot miss what it has never seen.
func (x *templateRig) loseSince(written int64, plugins ...string) {
	x.t.Helper()
	m := x.deploys
	for _, plugin := range append(plugins, "") { // it takes the next change only when it has read the one before
		m.noteChange(plugin)
		redistest.Eventually(x.t, "the host to take the change", func() bool {
			m.mu.Lock()
			defer m.mu.Unlock()
			return len(m.changed) == 0
		})
	}
	x.redis.Lose(x.t, written)
}

func TestALostDeployIsAnIncidentUntilItIsRepeated(t *testing.T) {
	t.Parallel()
	const yaml = `{queues: [{name: q}], plugins: [{name: p, queue: q, source: m.wasm}], plugin_templates: [{name: "t-*"}]}`
	x := &templateRig{redis: redistest.Start(t, redistest.Persistent()), reloadRig: newReloadRig(t)}
	x.connect(x.redis.URL())
	x.reloadRig = x.addHost("a", yaml)
	setValue := func() {
		_, err := x.trySet("t-a", map[string]*string{"k": new("v")}, nil)
		x.must(err)
	}
	x.deploy("t-deleted", module("good"))
	x.deploy("p", module("good"))
	setValue()
	x.must(x.admin.DeletePlugin(t.Context(), "t-deleted"))
	x.deploy("p", module("bad"))
	written := x.redis.Written(t)
	setValue()
	_, err := x.admin.RollBackPlugin(t.Context(), api.RollbackRequest{Plugin: "p", Wait: time.Minute}, nil)
	x.must(err)
	x.loseSince(written, "p", "t-a")
	good := model.ShortDigest(sha256Of(module("good")))
	x.awaitLossAdvice("deploy version " + good + " of p, set the values of t-a again")
	_, err = x.tryDeploy("p", brokenModule)
	x.must(err)
	setValue()
	x.awaitLossAdvice("deploy version " + good + " of p again")
	x.deploy("p", module("good"))
	x.awaitLossAdvice("")

	_, err = x.admin.DeployPlugin(t.Context(), api.DeployRequest{Plugin: "p", Module: []byte(module("canary")), Canary: 0.5, Wait: time.Minute}, nil)
	x.must(err)
	written = x.redis.Written(t)
	for _, isLost := range []bool{true, false} {
		_, err = x.admin.RollBackPlugin(t.Context(), api.RollbackRequest{Plugin: "p", Wait: time.Minute}, nil)
		if x.must(err); isLost {
			x.loseSince(written, "p")
			x.awaitLossAdvice("end the trial of p again")
		}
	}
	x.awaitLossAdvice("")

	x.stop()
	x.reloadRig = x.addHost("b", yaml)
	x.deploy("p", module("next"))
	x.loseSince(0, "p")
	x.awaitLossAdvice("deploy version " + model.ShortDigest(sha256Of(module("next"))) + " of p, deploy t-a and set its values again")
}

func TestAHostWithTemplatesWarnsOfAMissingCache(t *testing.T) {
	t.Parallel()
	for cache, wantsWarning := range map[string]bool{"cache": false, os.DevNull + "/cache": true} {
		c, err := client.OpenEmbedded(t.Context(), client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		x := newReloadRig(t).start(`{host: {cache: `+cache+`}, plugin_templates: [{name: "t-*"}]}`, Options{Client: c})
		if x.hasLogged("cannot write to a cache") != wantsWarning {
			t.Errorf("%s: want a warning: %v", cache, wantsWarning)
		}
	}
}

func TestUploadsDoNotFillAHostsDisk(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, `{host: {cache: cache, cache_size: 1MiB}, plugin_templates: [{name: "t-*"}]}`)
	for i := range 6 {
		x.deploy("t-a", module(fmt.Sprint(i))+"\x00\x81\x80\x18\x00"+strings.Repeat("x", 384<<10)) // a custom section
	}
	if cached, _ := os.ReadDir(x.dir + "/cache/modules"); len(cached) != 2 {
		t.Errorf("the cache has %v", cached)
	}
}
