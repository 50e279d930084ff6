package cli

import (
	"strings"
	"testing"
)

func TestARiskyRerunAsksATerminalAndWarnsAScript(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(jobQueues)
	complete := func() { s.must("settle", "reports", s.lockJob(), "complete") }
	s.must("job", "start", "reports", "--id", "a", "--body", "x")
	complete()
	rerun := strings.Fields("job rerun reports a")
	if plan := s.run(append(rerun, "--dry-run")...).object(t); plan["warnings"] == nil {
		t.Errorf("the plan is %v", plan)
	}
	if got := s.asked(func() {}, "no", rerun...); !strings.Contains(got.err, "not confirmed") {
		t.Errorf("a refusal gave %+v", got)
	}
	byScript := func() {
		if got := s.run(rerun...); got.code != 0 || !strings.Contains(got.err, "the job has completed") {
			t.Errorf("a script got %+v", got)
		}
		complete()
	}
	if got := s.asked(byScript, "yes", rerun...); !strings.Contains(got.err, "started again meanwhile") {
		t.Errorf("an outdated answer gave %+v", got)
	}
	s.asked(func() {}, "yes", append(rerun, "--body", "y")...)
	if got := s.must("job", "show", "reports", "a").object(t); got["input"] != "y" {
		t.Errorf("the corrected job is %v", got)
	}
}
