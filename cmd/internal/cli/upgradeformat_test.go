package cli

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// The module compat migrates what real releases have written. These tests only need a namespace that this build takes for an earlier one.

// withFormat4 returns a namespace with one message in the queue q, and the heartbeat of a host of that format.
func withFormat4(t *testing.T) (s cli, stopOldHost func()) {
	s, db, ctx := newCLI(t), redistest.Shared(t).Client(t), t.Context()
	s.apply("queues: [{name: q}]")
	s.must("send", "q", "--body", "before")
	for _, entity := range []string{"", "d:", "t:"} {
		meta := "{" + s.ns + "/q}:" + entity + "meta"
		db.HDel(ctx, meta, "status5")
		db.HSet(ctx, meta, "state", "active", "format", "4")
	}
	db.Set(ctx, "{"+s.ns+"}:version", "7|4|0.10.0", 0)
	db.SAdd(ctx, "{"+s.ns+"}:hosts", "old:1")
	db.HSet(ctx, "{"+s.ns+"}:host:old:1", "q", `{"queue":"q"}`)
	return s, func() { db.Del(ctx, "{"+s.ns+"}:host:old:1") }
}

func (s cli) dump() string {
	return redistest.Dump(s.t, redistest.Shared(s.t).Client(s.t), "{"+s.ns+"[/}]*")
}

func (s cli) wantFormat(format, level string) {
	s.t.Helper()
	for _, f := range s.must("doctor").lines(s.t) {
		if f["check"] == "storage format" && f["value"] == format && f["level"] == level {
			return
		}
	}
	s.t.Errorf("doctor does not report format %s with the level %s", format, level)
}

func TestUpgradeFormat(t *testing.T) {
	t.Parallel()
	s, stopOldHost := withFormat4(t)
	before := s.dump()
	s.refused(2, []string{"upgrade-format"}, "--yes", "cannot be undone")
	wantContains(t, s.must("upgrade-format", "--dry-run").out, "format 4 → 5", "old:1")
	s.refused(3, []string{"upgrade-format", "--yes"}, "old:1", "nothing was changed")
	s.refused(3, []string{"queue", "list"}, "parley upgrade-format")
	s.wantFormat("4", "warning")
	if after := s.dump(); after != before {
		t.Errorf("the namespace changed from\n%s\nto\n%s", before, after)
	}

	stopOldHost()
	plan := s.must("upgrade-format", "--dry-run").object(t)
	if done := s.must("upgrade-format", "--yes").object(t); !maps.Equal(done, plan) {
		t.Errorf("did %v, planned %v", done, plan)
	}
	s.wantFormat("5", "ok")
	if again := s.must("upgrade-format", "--yes"); again.out != "" {
		t.Errorf("the second upgrade printed %s", again.out)
	}
	wantContains(t, s.must("receive", "q").out, "before")
	s.must("audit")
}

func TestANewNamespaceHasTheFormat(t *testing.T) {
	t.Parallel()
	for _, s := range []cli{newCLI(t), {t, redistest.StartEmbedded(t).URL(), "shop"}} {
		s.apply("storage_format: 4\nqueues: [{name: q}]")
		if plan := s.must("upgrade-format", "--dry-run"); plan.out != "" {
			t.Errorf("on %s the plan is %s", s.redis, plan.out)
		}
	}
}

func TestDoctorReadsALaterFormat(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	redistest.Shared(t).Client(t).Set(t.Context(), "{"+s.ns+"}:version", "7|99|future", 0)
	s.wantFormat("99", "warning")
	s.refused(3, []string{"upgrade-format", "--yes"}, "99")
}

func TestAHostWaitsForAnEarlierRelease(t *testing.T) {
	t.Parallel()
	s, stopOldHost := withFormat4(t)
	p := s.start("serve", "-f", writeFile(t, "parley.yaml", "queues: [{name: q}, {name: added}]"))
	redistest.Eventually(t, "the host to say whom it waits for", func() bool { return strings.Contains(p.err.String(), "old:1") })
	s.wantFormat("4", "warning")
	stopOldHost()
	p.ready()
	wantContains(t, s.must("receive", "q").out, "before")
	s.wantCount("added", "ready", 0)
}

// TestRejectionsComeBeforeTheMigration: afterwards neither build could start.
func TestRejectionsComeBeforeTheMigration(t *testing.T) {
	t.Parallel()
	notAModule := writeFile(t, "p.wasm", "text")
	for word, text := range map[string]string{
		"lock_duratoin":     "queues: [{name: q, lock_duratoin: 1s}]",
		"WebAssembly":       "queues: [{name: q}]\nplugins: [{name: p, queue: q, source: " + notAModule + "}]",
		"during an upgrade": "queues: [{name: q, jobs: {}}]",
		"nowhere":           "queues: [{name: q}]\nservices: [{name: s, queue: nowhere}]",
	} {
		s, stopOldHost := withFormat4(t)
		file := writeFile(t, "parley.yaml", text)
		stopOldHost()
		for _, command := range [][]string{{"upgrade-format", "--dry-run"}, {"upgrade-format", "--yes"}, {"serve"}, {"apply", "--check-plugins"}} {
			if r := s.run(append(command, "-f", file)...); r.code == 0 || !strings.Contains(r.err, word) {
				t.Errorf("%v exits with %d, and does not name %s: %s", command, r.code, word, r.err)
			}
			s.wantFormat("4", "warning")
		}
	}
}

func TestTheUpgradeCheckRejectsWhatAHostWould(t *testing.T) {
	t.Parallel()
	s, _ := withFormat4(t)
	for word, text := range map[string]string{
		"certificate": `host: {api: {listen: "127.0.0.1:0", tls_cert: none.pem, tls_key: none.key}}`,
		"undefined":   `plugins: [{name: p, queue: undefined, push: {url: "http://127.0.0.1:1/"}}]`,
	} {
		s.refused(2, []string{"upgrade-format", "--dry-run", "-f", writeFile(t, "parley.yaml", text)}, word)
	}
}

func TestAHostChecksItsDefinitionsAgainAfterTheWait(t *testing.T) {
	t.Parallel()
	s, stopOldHost := withFormat4(t)
	p := s.start("serve", "-f", writeFile(t, "parley.yaml", "queues: [{name: added, requires_session: on}]"))
	redistest.Eventually(t, "the host to wait", func() bool { return strings.Contains(p.err.String(), "old:1") })
	db, catalog := redistest.Shared(t).Client(t), "{"+s.ns+"}:entities"
	entry := strings.NewReplacer(`"q"`, `"added"`, "00000001", "00000002").Replace(db.HGet(t.Context(), catalog, "q/q").Val())
	db.HSet(t.Context(), catalog, "q/added", entry)
	db.Set(t.Context(), "{"+s.ns+"}:version", "8|4|0.10.0", 0)
	stopOldHost()
	redistest.Eventually(t, "the rejection", func() bool { return strings.Contains(p.err.String(), "requires_session") })
	s.wantFormat("4", "warning")
}

func TestASubscriberOfAnotherDatabaseDoesNotDelayTheMigration(t *testing.T) {
	t.Parallel()
	s, stopOldHost := withFormat4(t)
	stopOldHost()
	subscribe := func(database int) (stop func() error) {
		client := redis.NewClient(&redis.Options{Addr: redistest.Shared(t).Addr(), DB: database, ClientName: "old"})
		if _, err := client.Subscribe(t.Context(), "parley:"+s.ns+":wake").Receive(t.Context()); err != nil {
			t.Fatal(err)
		}
		return client.Close
	}
	defer subscribe(1)()
	stopOwn := subscribe(0)
	s.refused(3, []string{"upgrade-format", "--yes"}, "1 connected program")
	_ = stopOwn()
	redistest.Eventually(t, "the migration", func() bool { return s.run("upgrade-format", "--yes").code == 0 })
}

func TestAHostWithAnotherSecretKeyDoesNotMigrate(t *testing.T) {
	t.Parallel()
	h, host := newTemplateHost(t)
	h.with("KEY", "hunter22").shows("plugin set t-a --secret A=env:KEY")
	host.stop()
	redistest.Shared(t).Client(t).Set(t.Context(), "{"+h.ns+"}:version", "7|4|0.10.0", 0)
	file := `{name: f, plugin_templates: [{name: "t-*", secret_key: "file:` + writeFile(t, "wrong", strings.ToUpper(tenantKey)) + `"}]}`
	h.cli.refused(2, []string{"serve", "-f", writeFile(t, "f.yaml", file)}, "1 stored secret")
	h.cli.wantFormat("4", "warning")
}

// TestOldHostsGetTimeToReturnAfterAnOutage: they then lack both heartbeats and subscriptions for a moment.
func TestOldHostsGetTimeToReturnAfterAnOutage(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s, stopOldHost := withFormat4(t)
	p := s.start("serve", "-f", writeFile(t, "parley.yaml", "queues: [{name: q}]"))
	redistest.Eventually(t, "the host to wait", func() bool { return strings.Contains(p.err.String(), "old:1") })
	const failChecksForASecond = "redis.call('SET', KEYS[1], 'no sorted set', 'PX', 1000)"
	redistest.Shared(t).Client(t).Eval(t.Context(), failChecksForASecond, []string{"{" + s.ns + "}:hosts:pluginless"})
	stopOldHost()
	outage := time.Now()
	p.ready()
	if waited := time.Since(outage); waited < 15*time.Second {
		t.Errorf("the host migrated %v after the outage", waited)
	}
}
