package cli

import (
	"maps"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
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
		"lock_duratoin": "queues: [{name: q, lock_duratoin: 1s}]",
		"WebAssembly":   "queues: [{name: q}]\nplugins: [{name: p, queue: q, source: " + notAModule + "}]",
		"nowhere":       "queues: [{name: q}]\nservices: [{name: s, queue: nowhere}]",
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
