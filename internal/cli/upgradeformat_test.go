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
