package cli

import "testing"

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
