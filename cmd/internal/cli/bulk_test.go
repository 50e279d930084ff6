package cli

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func TestSearchAndBulkActionsAcrossQueues(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	for _, queue := range []string{"hooks", "other"} {
		s.must("send", queue, "--count", "2", "--body", "for "+queue)
		s.must("message", "dead-letter", queue, "1", "--reason", "Timeout")
		s.must("message", "dead-letter", queue, "2", "--reason", "Declined")
	}
	for line, want := range map[string]int{"": 4, "other": 2, "--reason Timeout": 2, "--text for": 0, "--text HOOKS --bodies": 2, "--until 1h": 0, "--newest 3": 3} {
		if got := s.must(words("deadletter search " + line)...).lines(t); len(got) != want {
			t.Errorf("search %s: got %v, want %d lines", line, got, want)
		}
	}
	s.refused(2, words("bulk purge"), "--yes")
	s.refused(2, []string{"bulk", "purge", "", "--yes"}, "PATH is empty")
	s.refused(2, words("bulk purge --bodies --yes"), "--text")
	s.refused(2, words("bulk resubmit --yes --rate NaN"), "100/m")
	s.refused(2, words("deadletter resubmit hooks --all --yes --rate NaN"), "100/m")
	s.refused(4, words("bulk cancel nosuchaction"), "parley bulk list")
	if got := s.must(words("queue list --unhealthy")...).out; got != "" {
		t.Errorf("unhealthy before the resubmit: %s", got)
	}
	action := s.must(words("bulk resubmit --reason Timeout --rate 60000/m --yes")...).object(t)
	if action["status"] != "finished" || action["handled"] != 2.0 || action["rate"] != "1000/s" {
		t.Errorf("got %v", action)
	}
	s.must(words("bulk purge other --yes")...)
	if all := s.must("bulk", "list").lines(t); len(all) != 2 || all[0]["action"] != "purge" || all[1]["id"] != action["id"] {
		t.Errorf("got %v", all)
	}
	shows(t, s.text("bulk", "show", action["id"].(string)), `done +2 of 2`)
	s.wantCount("hooks", "dead_letter", 1)
	s.wantCount("other", "dead_letter", 0)
	if got := s.must("queue", "list").lines(t); got[0]["health"] != "no_host" {
		t.Errorf("got %v", got[0])
	}
	shows(t, s.text("queue", "list", "--unhealthy"), `(?m)^other +no_host +Messages are ready`)
}

func TestABulkActionTakesOnlyWhatWasMeant(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}, {name: other}, {name: jobs, jobs: {}}]")
	for i, customer := range []string{"cust-42", "cust-420", "cust-421"} {
		for _, queue := range []string{"q", "other"} {
			s.must("send", queue, "--prop", "customer="+customer, "--body", "for-"+customer)
			s.must("message", "dead-letter", queue, strconv.Itoa(i+1))
		}
		s.must("job", "start", "jobs", "--prop", "customer="+customer, "--body", "x")
	}
	shell := &remoteHost{&deployment{cli: s}, map[string]string{"PARLEY_REDIS": s.redis, "PARLEY_NAMESPACE": s.ns, "PARLEY_ALL": "true"}}
	for _, line := range []string{"bulk purge", "bulk resubmit", "job bulk cancel", "job bulk retry", "job bulk rerun"} {
		shell.fails(2, line+" --yes", "--all")
	}
	wantContains(t, s.run(words("job bulk cancel --search cust-42 --dry-run")...).err, "leaves 2 results", "cust-420", "*word*")
	for _, c := range [][2]string{
		{"job bulk cancel --search cust-42", "1 map[count:2]"},
		{"job bulk cancel --all", "2 <nil>"},
		{"bulk resubmit q --text FOR-cust-42 --bodies", "1 map[count:2]"},
		{"bulk purge --text cust-42", "1 map[count:4]"},
		{"bulk purge other --text *cust-42*", "2 <nil>"},
		{"bulk purge --all", "2 <nil>"},
	} {
		r := s.run(words(c[0] + " --yes -o json")...)
		action := r.object(t)
		if got := fmt.Sprint(action["handled"], action["partial_matches"]); got != c[1] || action["handled"] != action["dead_letters"] {
			t.Errorf("%s: got %v, want %s", c[0], action, c[1])
		}
		if strings.Contains(r.err, "cust-420") != (action["partial_matches"] != nil) {
			t.Errorf("%s warned: %s", c[0], r.err)
		}
	}
}
