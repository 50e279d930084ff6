package server

import (
	"fmt"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/model"
	"parley/internal/runner/postgres"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func tenantModule(t testing.TB) string { return string(compiled.Plugin(t, "testdata/tenant")) }

func TestATemplatesPluginReachesNoOther(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	x := newTemplateRig(t, `
host: {cache: CACHE}
queues: [{name: results}, {name: private}, {name: once, requires_duplicate_detection: on, fairness: {key: parley.plugin}}, {name: jobs, jobs: {}}]
plugin_templates: [{name: "t-*", queue: {max_delivery_count: 1}, capabilities: ["queue:results", "queue:once", "queue:jobs", "signal:jobs", "queue:u-*"]}]`)
	x.addHost("b", `{name: other, plugin_templates: [{name: "u-*"}]}`)
	x.deploy("u-a", module("1"))
	x.deploy("t-a", tenantModule(t))
	x.deploy("t-b", tenantModule(t))

	denied := []string{"send t-b", "send private", "cancel t-b x", "peek t-b", "forge results t-b"}
	for _, body := range denied {
		x.run("t-a", body)
	}
	if dead := x.list("t-a/$DeadLetterQueue"); len(dead) != len(denied) || x.info("t-b").Counts.Total+x.info("results").Counts.Total > 0 {
		t.Errorf("got %d dead letters of %d, or a message arrived", len(dead), len(denied))
	}

	long := strings.Repeat("x", model.MaxIDChars)
	for _, plugin := range []string{"t-a", "t-b", "t-a"} {
		x.run(plugin, "send once same")
		x.run(plugin, "send once "+long)
		x.run(plugin, "start jobs same")
	}
	var got []string
	for _, m := range x.list("once") {
		got = append(got, fmt.Sprint(m.Properties[model.PropertyPlugin], " ", m.MessageID[:8], " ", m.SessionID == m.MessageID, " ", len(m.MessageID)))
	}
	if want := "[t-a t-a:same true 8 t-a t-a:24da true 36 t-b t-b:same true 8 t-b t-b:24da true 36]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
	x.run("t-b", "cancel jobs t-a:same")
	x.run("t-b", "cancel jobs same")
	redistest.Eventually(t, "its own job to be cancelled", func() bool {
		job, _ := x.broker.Job(t.Context(), "jobs", "t-b:same", "")
		return job.Status == broker.JobCancelled
	})
	if job, err := x.broker.Job(t.Context(), "jobs", "t-a:same", ""); err != nil || job.Status != broker.JobQueued {
		t.Errorf("the job of the other plugin is %s, %v", job.Status, err)
	}

	x.send("t-a", broker.Outgoing{Body: []byte("send u-a")})
	redistest.Eventually(t, "a send to the plugin of another file's template to fail", func() bool {
		return strings.Contains(x.monitor("t-a").LastError, "cannot reach the queue of another")
	})
}

func TestValuesChangeWithoutADeployAndSecretsStayHidden(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	yaml := func(keys string) string {
		return `{name: f, host: {cache: CACHE}, queues: [{name: results}],
  plugin_templates: [{name: "t-*", capabilities: ["queue:results"], config: {tier: free, region: eu}, ` + keys + `}]}`
	}
	x := newTemplateRig(t, yaml(""))
	_, err := x.trySet("t-a", nil, map[string]*string{"TOKEN": new("x")})
	wantError(t, err, "no secret_key")
	x.must(x.reloadWith(yaml("secret_key: 'env:FIRST'")))
	other := x.addHost("b", yaml("secret_key: 'env:FIRST'"))
	wantValues := func(plugin, want string) {
		t.Helper()
		if x.run(plugin, "values"); x.lastResult() != want {
			t.Errorf("%s has %q, want %q", plugin, x.lastResult(), want)
		}
	}
	x.setSecret("t-a", "hunter2-first")
	x.deploy("t-a", tenantModule(t))
	x.deploy("t-b", tenantModule(t))
	wantValues("t-a", "free eu 13")
	wantValues("t-b", "free eu 0")
	values, err := x.trySet("t-a", map[string]*string{"tier": new("paid")}, map[string]*string{"TOKEN": new("hunter2-rotated")})
	if got := fmt.Sprint(values); err != nil || got != "{t-a  [] [] map[tier:paid] [TOKEN]  []}" {
		t.Errorf("got %s, %v", got, err)
	}
	wantValues("t-a", "paid eu 15")

	// While one host has only the first key, a secret must still open there.
	const both = "secret_key: 'env:SECOND', previous_secret_key: 'env:FIRST'"
	x.must(x.reloadWith(yaml(both)))
	x.setSecret("t-b", "hunter2-between")
	x.stop()
	wantValues("t-b", "free eu 15")
	x.must(other.reloadWith(yaml(both)))
	redistest.Eventually(t, "the secrets to get the new key", func() bool { return other.hasLogged("no secret needs previous_secret_key") })
	x.must(other.reloadWith(yaml("secret_key: 'env:SECOND'")))
	wantValues("t-a", "paid eu 15")

	x.must(other.reloadWith(yaml("secret_key: 'env:FIRST'")))
	redistest.Eventually(t, "the plugin with the old key to be unloaded", func() bool { return other.monitor("t-a").Digest == "" })
	x.send("t-a", broker.Outgoing{Body: []byte("values")})
	redistest.Eventually(t, "the lost key to be reported", func() bool {
		q, _ := x.admin.Queue(t.Context(), "t-a")
		return q.Health == api.HealthBlocked && strings.Contains(q.HealthDetail, "previous_secret_key")
	})
	_, err = x.trySet("t-a", map[string]*string{"tier": nil}, map[string]*string{"TOKEN": nil})
	x.must(err)
	if x.awaitDrained("t-a"); x.lastResult() != "free eu 0" {
		t.Errorf("got %q", x.lastResult())
	}

	other.stop()
	if keys := x.keysWith("hunter2"); len(keys) > 0 || x.hasLogged("hunter2") || other.hasLogged("hunter2") || len(x.keysWith("my token is ***")) == 0 {
		t.Errorf("a secret is in a host's log or in %v, or the plugin has not logged it", keys)
	}
}

func (x *reloadRig) hasLogged(text string) bool {
	x.pushRig.mu.Lock()
	defer x.pushRig.mu.Unlock()
	return strings.Contains(x.pushRig.log.String(), text)
}

func TestATemplatesPluginRunsInItsDatabase(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	db := pgtest.Start(t).NewDatabase(t, "")
	_, err := postgres.Migrate(t.Context(), db.OwnerURL, client.DefaultNamespace, db.Name, false)
	x := newTemplateRig(t, oneTemplate)
	x.must(err)
	x.stop()
	x.write("url", db.URL)
	x.reloadRig = x.addHost("b", fmt.Sprintf(`{name: f, host: {cache: CACHE}, databases: [{name: d, url: 'file:%s/url'}], queues: [{name: results}],
  plugin_templates: [{name: "t-*", capabilities: ["database:d", "queue:results"]}]}`, x.dir))
	x.deploy("t-a", tenantModule(t))
	x.run("t-a", "send results id")
	redistest.Eventually(t, "the result", func() bool { return len(x.list("results")) == 1 })
	if m := x.list("results")[0]; m.MessageID != "t-a:id" || m.Properties[model.PropertyPlugin] != "t-a" {
		t.Errorf("a receipt's message is %q with %v", m.MessageID, m.Properties)
	}
	if handled := pgtest.Exec(t, db.OwnerURL, "SELECT count(*) FROM parley.inbox"); handled != "1" || !x.hasLogged("each other's rows") {
		t.Errorf("the attempt had no transaction, or there was no warning: %q", handled)
	}
}

func TestAnIdlePluginsWorkflowIsUpgradedAndGoesOn(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	x := newTemplateRig(t, `{host: {cache: CACHE}, plugin_templates: [{name: "t-*", queue: {jobs: {}}}]}`)
	first := string(compiled.Plugin(t, "testdata/tenantflow"))
	job := func() broker.Job {
		found, _ := x.broker.Job(t.Context(), "t-a", "j", "")
		return found
	}
	x.deploy("t-a", first)
	x.send("t-a", broker.Outgoing{MessageID: "j", Body: []byte("false")})
	redistest.Eventually(t, "the job to wait", func() bool { return job().Status == broker.JobWaiting })
	second := x.deploy("t-a", first+"\x00\x02\x01b").Deployed.SHA256
	x.stop()
	x.reloadRig = x.addHost("b", `{host: {cache: CACHE}, plugin_templates: [{name: "t-*", queue: {jobs: {}}}]}`)
	x.must(x.admin.UpgradeJobs(t.Context(), api.UpgradeRequest{Queue: "t-a"}, compiled.Dir(), func(api.JobUpgrade) error { return nil }))
	_, err := x.broker.SignalJob(t.Context(), "t-a", "j", "", broker.JobSignal{Name: "go", Body: []byte(`"t-a"`)})
	x.must(err)
	redistest.Eventually(t, "the job to complete", func() bool { return job().Status == broker.JobCompleted })
	if got := job(); got.Version != second || !strings.Contains(string(got.Result), "from the child") {
		t.Errorf("got %s on %s", got.Result, got.Version)
	}
	x.must(x.admin.DeletePlugin(t.Context(), "t-a"))
	if modules := x.redis.Client(t).Keys(t.Context(), "*module:*").Val(); len(modules) > 0 {
		t.Errorf("its holds have kept %v", modules)
	}
}
