package cli

import (
	"strings"
	"testing"

	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

func TestTheFilterVersion(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(jobQueues)
	c, err := client.Open(t.Context(), client.Options{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, id := range []string{"600d", "bad0"} {
		s.must("job", "start", "reports", "--id", id, "--body", "x")
		failure := model.Settlement{Verdict: model.VerdictDeadLetter, Ran: &model.Ran{Digest: strings.Repeat(id, 16)}}
		if _, err := inclient.Store(c).Settle(t.Context(), "reports", s.lockJob(), failure); err != nil {
			t.Fatal(err)
		}
	}
	s.wantText("job show reports bad0", "bad0bad0bad0")
	for _, command := range []string{
		"job list", "job bulk retry --dry-run", "deadletter list reports", "deadletter search --newest 5", "deadletter groups reports", "deadletter export reports",
	} {
		if out := s.must(strings.Fields(command + " --version bad0")...).out; !strings.Contains(out, "bad0") || strings.Contains(out, "600d600d") || strings.Contains(out, `"600d"`) {
			t.Errorf("%s printed %s", command, out)
		}
	}
	for _, value := range []string{"", "1.2.3", "ba"} {
		s.refused(2, []string{"deadletter", "purge", "reports", "--yes", "--version", value}, "4 to 64 digits")
	}
	s.refused(2, strings.Fields("bulk purge --yes --version bad0 --version 600d"), "only once")
	s.refused(2, strings.Fields("deadletter resubmit reports --all --yes --version bad0"), "--all means")
	s.must(strings.Fields("deadletter resubmit reports --yes --version bad0")...)
	s.must(strings.Fields("deadletter purge reports --yes --version bad0")...)
	if left := s.must("deadletter", "list", "reports").object(t)["message_id"]; left != "600d" {
		t.Errorf("the dead letter that is left is %v", left)
	}
}

func TestTheEnvironmentSetsNoVersionFilter(t *testing.T) {
	s := newCLI(t)
	s.apply(jobQueues)
	s.must("job", "start", "reports", "--id", "a", "--body", "x")
	t.Setenv("PARLEY_VERSION", "bad0")
	if id := s.must("job", "list").object(t)["id"]; id != "a" {
		t.Errorf("listed %v", id)
	}
}
