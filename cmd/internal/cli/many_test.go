package cli

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

// TestResubmitTriesEach: one that is gone stops none of the others, and the command can be repeated.
func TestResubmitTriesEach(t *testing.T) {
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--count", "4", "--body", "x")
	s.must("receive", "hooks", "--max", "4", "--settle", "dead-letter", "--reason", "R")
	t.Setenv("PARLEY_YES", "true")
	s.refused(2, words("deadletter resubmit hooks 1 2"), "resubmits 2 dead letters", "--yes")
	if got := s.must("deadletter", "resubmit", "hooks", "2").object(t); got["sequence_number"] != 5.0 {
		t.Errorf("one alone printed %v", got)
	}
	for _, again := range []struct{ lines, text string }{
		{"1:6: 2:5:Resubmitted 99:0:MessageNotFound 3:7:", "2 of 4 dead letters resubmitted, 2 rejected, 0 not tried: MessageNotFound"},
		{"1:6:Resubmitted 2:5:Resubmitted 99:0:MessageNotFound 3:7:Resubmitted", "0 of 4 dead letters resubmitted, 4 rejected, 0 not tried"},
	} {
		var got []string
		for _, row := range s.refused(4, words("deadletter resubmit hooks 1 2 99 3 --yes"), again.text).lines(t) {
			refused, _ := row["error"].(map[string]any)
			why, _ := refused["code"].(string)
			got = append(got, fmt.Sprintf("%v:%v:%s", row["dead_letter_sequence_number"], row["sequence_number"], why))
		}
		if strings.Join(got, " ") != again.lines {
			t.Errorf("got  %s\nwant %s", strings.Join(got, " "), again.lines)
		}
	}
	s.refused(3, words("deadletter resubmit hooks 1 4 --yes"), "1 of 2")
	s.wantCount("hooks", "ready", 4)
	var counts []any
	for _, e := range s.must("events").lines(t) {
		counts = append(counts, e["type"], e["messages"])
	}
	if got := fmt.Sprint(counts); got != "[dead_letters <nil> resubmitted 1 resubmitted 4 resubmitted 1]" {
		t.Errorf("events are %s", got)
	}
	s.must("audit")
}

// TestInterruptedSendCounts: what an interrupted send says is what the queue has.
func TestInterruptedSendCounts(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	cmd, out, errs := command(t, "send", "hooks", "--count", "100000000", "--body", "x", "--redis", s.redis, "--namespace", s.ns, "-o", "json")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "messages", func() bool { return s.counts("hooks")["ready"].(float64) > 0 })
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	r := result{exitCode(t, cmd.Wait()), out.String(), errs.String()}
	said := regexp.MustCompile(`"(\d+) of 100000000 messages were accepted; interrupted`).FindStringSubmatch(r.err)
	if r.code != 1 || said == nil {
		t.Fatalf("exit %d, %q", r.code, r.err)
	}
	if has := s.counts("hooks")["ready"]; fmt.Sprintf("%.0f", has) != said[1] || r.object(t)["count"] != has {
		t.Errorf("the queue has %.0f; it said %q and printed %s", has, r.err, r.out)
	}
}
