package cli

import (
	"os"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// file is one configuration file that changes.
func (s cli) file(name string) (path string, write func(text string)) {
	path = writeFile(s.t, name, "")
	return path, func(text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			s.t.Fatal(err)
		}
	}
}

// TestPruneRemovesWhatTheFileNamesNoMore, and nothing of others.
func TestPruneRemovesWhatTheFileNamesNoMore(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(teamB[:strings.Index(teamB, "event_")])
	path, write := s.file("a.yaml")
	write("name: a\n" + teamA)
	s.must("apply", "-f", path)
	s.apply("queues: [{name: watched}]") // somebody else needs it too
	s.must("send", "a", "--body", "x")
	write("name: a\nqueues: [{name: kept, max_delivery_count: 3}]\nschedules: []\n")
	stays := s.must("apply", "-f", path).plan(t)
	if !contains(stays, "create queue kept: max_delivery_count 3", "keep schedule nightly: this file does not name it any more; --prune removes it") {
		t.Errorf("without --prune:\n%s", stays)
	}
	s.refused(2, []string{"apply", "-f", path, "--prune"}, "--yes")
	dry := s.must("apply", "-f", path, "--prune", "--dry-run").plan(t)
	for _, want := range []string{"remove schedule nightly:", "remove priority fast:", "remove service //A:", "remove queue a: with 1 message", "keep queue watched:"} {
		if !strings.Contains(dry, want) {
			t.Errorf("the plan has no %q:\n%s", want, dry)
		}
	}
	if got := s.names("name", "schedule", "list"); got != "hourly nightly" {
		t.Errorf("a plan changed something: %s", got)
	}
	if did := s.must("apply", "-f", path, "--prune", "--yes").plan(t); did != dry {
		t.Errorf("it did\n%s\nthe plan was\n%s", did, dry)
	}
	if got := s.names("name", "schedule", "list") + " " + s.names("queue", "queue", "list"); got != "hourly b kept watched" {
		t.Errorf("left is %s", got)
	}
	if left := s.must("apply", "-f", path, "--prune", "--yes").plan(t); left != "" {
		t.Errorf("a second time there is left: %s", left)
	}
}

// TestPruneKnowsAFileByItsName, wherever it lies.
func TestPruneKnowsAFileByItsName(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	path, write := s.file("shop.yaml")
	write("queues: [{name: q}, {name: old}, {name: older}]\n")
	s.must("apply", "-f", path)
	s.refused(2, []string{"apply", "--prune", "--yes", "-f", path}, "needs the key name")
	write("name: shop\nqueues: [{name: q}, {name: old}]\n") // another pipeline may have used its path
	if did := s.must("apply", "--prune", "--yes", "-f", path).plan(t); !strings.HasPrefix(did, "keep queue older: a file without a name") || strings.Contains(did, "\n") {
		t.Errorf("with its new name it did %s", did)
	}
	write("name: shop\nqueues: [{name: q}, {name: old}, {name: older}]\n")
	s.must("apply", "-f", path)
	did := s.must("apply", "--prune", "--yes", "-f", writeFile(t, "v2.yaml", "name: other\nqueues: [{name: q}]\n")).plan(t)
	if !contains(did, "keep file shop: ", "give both the same name:") || strings.Contains(did, "remove") {
		t.Errorf("another file did %s", did)
	}
	s.must("apply", "--prune", "--yes", "-f", writeFile(t, "moved.yaml", "name: shop\nqueues: [{name: q}]\n"))
	if got := s.names("queue", "queue", "list"); got != "q" {
		t.Errorf("left is %s", got)
	}
}

// TestAHostSaysWhatItAltered at its start, and an old one alters nothing that a newer file has set.
func TestAHostSaysWhatItAltered(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	serve := func(yaml string, args ...string) string {
		p := s.start(append([]string{"serve", "-f", writeFile(t, "f.yaml", yaml)}, args...)...)
		p.ready()
		return p.end().err
	}
	value := func(want float64) {
		t.Helper()
		if got := s.must("queue", "show", "q").object(t)["max_delivery_count"]; got != want {
			t.Errorf("max_delivery_count is %v, want %v", got, want)
		}
	}
	serve("queues: [{name: q}]\n")
	if log := serve("queues: [{name: q, max_delivery_count: 3}]\n"); !contains(log, `updated queue`, "max_delivery_count 10 → 3", "namespace "+s.ns, "from --namespace") {
		t.Errorf("it said %s", log)
	}
	if log := serve("queues: [{name: q, max_delivery_count: 4}]\n", "--no-apply"); strings.Contains(log, "updated queue") {
		t.Errorf("with --no-apply it said %s", log)
	}
	value(3)
	e := s.must("events").object(t)
	if e["type"] != "definition_altered" || e["queue"] != "q" || e["detail"] != "max_delivery_count 10 → 3" || e["client"] == "" {
		t.Errorf("the event is %v", e)
	}
	s.apply("revision: 2\nqueues: [{name: q, max_delivery_count: 5}]\n")
	for _, old := range []string{"revision: 1\n", ""} {
		old += "queues: [{name: q, max_delivery_count: 6}]\n"
		if log := serve(old); !contains(log, "did not update queue", "revision 2", "max_delivery_count 5 → 6") {
			t.Errorf("it said %s", log)
		}
		s.refused(3, []string{"apply", "-f", writeFile(t, "old.yaml", old)}, "OlderRevision", "revision 2", "max_delivery_count 5 → 6")
		value(5)
	}
	s.apply("revision: 2\nqueues: [{name: q, max_delivery_count: 7}]\n")
	value(7)
}

// TestADeletedQueueStaysAway although a host goes on that serves it, until somebody applies it.
func TestADeletedQueueStaysAway(t *testing.T) {
	tier.Slow(t)
	s := newCLI(t)
	file := writeFile(t, "f.yaml", "queues: [{name: hooks}, {name: other}]\nplugins: [{name: triage, source: "+exampleModule(t, "github-triage")+", queue: hooks}]\n")
	p := s.start("serve", "-f", file)
	p.ready()
	s.must("send", "hooks", "--body", "{}")
	redistest.Eventually(t, "the message to be handled", func() bool { return s.counts("hooks")["ready"] == 0.0 })
	s.must("queue", "delete", "hooks", "--yes", "--force")
	redistest.Eventually(t, "the host to notice", func() bool { return strings.Contains(p.err.String(), "removed on purpose") })
	if got := s.names("queue", "queue", "list"); got != "other" {
		t.Errorf("there is %s", got)
	}
	if got := s.names("type", "events"); got != "queue_deleted" {
		t.Errorf("the events are %s", got)
	}
	s.must("apply", "-f", file)
	s.must("send", "hooks", "--body", "{}")
	redistest.Eventually(t, "the host to serve it again", func() bool { return s.counts("hooks")["dead_letter"] == 1.0 })
	if r := p.end(); r.code != 0 {
		t.Errorf("serve ended with %d: %s", r.code, r.err)
	}
}
