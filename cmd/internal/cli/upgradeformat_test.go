package cli

import (
	"maps"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

// formatFinding is what doctor says of the storage format, or nil.
func (s cli) formatFinding() map[string]any {
	s.t.Helper()
	for _, f := range s.run("doctor").lines(s.t) {
		if f["check"] == "storage format" {
			return f
		}
	}
	return nil
}

func (s cli) wantFormat(format, level string, suggested bool) {
	s.t.Helper()
	f := s.formatFinding()
	advice, _ := f["advice"].(string)
	if f["value"] != format || f["level"] != level || strings.Contains(advice, "parley upgrade-format") != suggested {
		s.t.Errorf("doctor says %v; want format %s, level %s, upgrade suggested: %t", f, format, level, suggested)
	}
}

func TestUpgradeFormat(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	s.must("send", "q", "--body", "before")
	s.refused(2, []string{"upgrade-format"}, "--yes", "cannot be undone")
	plan := s.must("upgrade-format", "--dry-run").object(t)
	if plan["action"] != "alter" || plan["kind"] != "namespace" || plan["name"] != s.ns {
		t.Errorf("the plan is %v", plan)
	}
	wantContains(t, plan["detail"].(string), "format 1 → 4")
	s.must("doctor")
	s.wantFormat("1", "ok", true)

	if done := s.must("upgrade-format", "--yes").object(t); !maps.Equal(done, plan) {
		t.Errorf("did %v, planned %v", done, plan)
	}
	s.wantFormat("4", "ok", false)
	if again := s.must("upgrade-format", "--yes"); again.out != "" {
		t.Errorf("the second upgrade printed %s", again.out)
	}
	wantContains(t, s.must("receive", "q").out, "before")
	s.must("audit")
}

func TestUpgradeFormatIsRejectedBesideAnOlderHost(t *testing.T) {
	t.Parallel()
	s, db := newCLI(t), redistest.Shared(t).Client(t)
	s.apply("queues: [{name: q}]")
	db.SAdd(t.Context(), "{"+s.ns+"}:hosts", "old:1")
	db.HSet(t.Context(), "{"+s.ns+"}:host:old:1", "q", `{"queue":"q"}`)
	wantContains(t, s.must("upgrade-format", "--dry-run").out, "old:1")
	s.refused(3, []string{"upgrade-format", "--yes"}, "old:1", "nothing was changed")
	s.wantFormat("1", "ok", true)
}

// The server of parley dev is reached by URL, like any other.
func TestUpgradeFormatIsNotForTheEmbeddedServer(t *testing.T) {
	t.Parallel()
	s := cli{t, redistest.StartEmbedded(t).URL(), "shop"}
	s.refused(2, []string{"upgrade-format", "--yes"}, "embedded")
	wantContains(t, s.run("doctor").out, "latency")
	if f := s.formatFinding(); f != nil {
		t.Errorf("doctor says %v", f)
	}
}

func TestDoctorReadsTheFormatWithoutOpeningTheNamespace(t *testing.T) {
	t.Parallel()
	s, db := newCLI(t), redistest.Shared(t).Client(t)
	s.wantFormat("1", "ok", true)
	db.Set(t.Context(), "{"+s.ns+"}:version", "7|99|future", 0)
	s.must("doctor")
	s.wantFormat("99", "warning", false)
}

const withStorageFormat = "storage_format: 4\nqueues: [{name: q}]"

func TestApplyRaisesTheStorageFormat(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	s.must("send", "q", "--body", "before")
	file := writeFile(t, "parley.yaml", "storage_format: 4")
	wantContains(t, s.must("apply", "-f", file, "--dry-run").out, "format 1 → 4, for storage_format")
	s.wantFormat("1", "ok", true)
	wantContains(t, s.must("apply", "-f", file).out, "format 1 → 4")
	s.wantFormat("4", "ok", false)
	if again := s.must("apply", "-f", file).object(t); again["action"] != "none" || again["detail"] != "format 4" {
		t.Errorf("the second apply printed %v", again)
	}
	s.apply("queues: [{name: q}]")
	s.wantFormat("4", "ok", false)
	wantContains(t, s.must("receive", "q").out, "before")
	s.must("audit")
}

func TestStorageFormatIsRejectedBesideAnOlderHost(t *testing.T) {
	t.Parallel()
	s, db := newCLI(t), redistest.Shared(t).Client(t)
	db.SAdd(t.Context(), "{"+s.ns+"}:hosts", "old:1")
	db.HSet(t.Context(), "{"+s.ns+"}:host:old:1", "q", `{"queue":"q"}`)
	file := writeFile(t, "parley.yaml", withStorageFormat)
	wantContains(t, s.must("apply", "-f", file, "--dry-run").out, "old:1")
	s.refused(3, []string{"apply", "-f", file}, "storage_format", "old:1", "nothing was changed")
	s.refused(3, []string{"serve", "-f", file}, "storage_format", "old:1", "nothing was changed")
	s.wantFormat("1", "ok", true)
}

func TestStorageFormatRejectsOtherValues(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	for value, words := range map[string]string{"0": "never lowered", "3": "never lowered", "5": "newer build", "latest": "number"} {
		s.refused(2, []string{"apply", "-f", writeFile(t, "parley.yaml", "queues: []\nstorage_format: "+value)}, ":2:", "storage_format", words)
	}
}

func TestTheEmbeddedServerAcceptsStorageFormat(t *testing.T) {
	t.Parallel()
	s := cli{t, redistest.StartEmbedded(t).URL(), "shop"}
	wantContains(t, s.must("apply", "-f", writeFile(t, "parley.yaml", withStorageFormat)).out, "embedded server")
	s.must("send", "q", "--body", "hello")
	wantContains(t, s.must("receive", "q").out, "hello")
}
