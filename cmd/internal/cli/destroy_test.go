package cli

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/server"

	"parley/internal/testkit/redistest"
)

func words(line string) []string { return strings.Fields(line) }

// contains reports whether text has all of parts.
func contains(text string, parts ...string) bool {
	for _, p := range parts {
		if !strings.Contains(text, p) {
			return false
		}
	}
	return true
}

// TestNothingIsDestroyedUnconfirmed: where nobody can be asked only --yes goes, and the environment cannot say it.
func TestNothingIsDestroyedUnconfirmed(t *testing.T) {
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--count", "3", "--body", "x")
	s.must("receive", "hooks", "--settle", "dead-letter", "--reason", "R")
	t.Setenv("PARLEY_YES", "true")
	t.Setenv("PARLEY_FORCE", "true")
	for _, line := range []string{"queue purge hooks", "queue purge hooks/$DeadLetterQueue", "deadletter purge hooks", "queue delete hooks"} {
		s.refused(2, words(line), "permanently", "pass --yes")
	}
	s.refused(4, words("deadletter purge hooks 1 --yes"), `no queue "1"`, "nothing was purged")
	s.wantCount("hooks", "total", 3)
	s.must("queue", "purge", "hooks", "--yes")
	s.must("deadletter", "purge", "hooks", "--yes")
	s.must("queue", "purge", "hooks", "--yes") // of nothing: no event
	var got []string
	for _, e := range s.must("events", "--type", "purged").lines(t) {
		if e["client"] == nil || e["client"] == "" {
			t.Errorf("nobody did %v", e)
		}
		got = append(got, e["type"].(string)+" "+e["path"].(string)+" "+fmt.Sprint(e["messages"]))
	}
	if want := "purged hooks 2, purged hooks/$DeadLetterQueue 1"; strings.Join(got, ", ") != want {
		t.Errorf("events are %q, want %s", got, want)
	}
}

// TestAQueueInUseIsNotDeleted unless that is forced; the event outlives the queue.
func TestAQueueInUseIsNotDeleted(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	file := writeFile(t, "f.yaml", "queues: [{name: hooks}, {name: held}]\nplugins: [{name: triage, source: "+exampleModule(t, "github-triage")+", queue: hooks}]\n")
	p := s.start("serve", "-f", file)
	p.ready()
	s.refused(3, words("queue delete hooks --yes"), "QueueInUse", server.ProcessName(), "triage", "--force")
	p.end()
	s.must("queue", "delete", "hooks", "--yes")
	s.must("send", "held", "--body", "x")
	s.must("receive", "held", "--settle", "none")
	s.refused(3, words("queue delete held --yes"), "QueueInUse", "hold 1 message", "--force")
	s.must("queue", "delete", "held", "--yes", "--force")
	var got []string
	for _, e := range s.must("events").lines(t) {
		got = append(got, e["type"].(string)+" "+e["queue"].(string)+" "+fmt.Sprint(e["messages"]))
	}
	if want := "queue_deleted hooks 0, queue_deleted held 1"; strings.Join(got, ", ") != want {
		t.Errorf("events are %q, want %s", got, want)
	}
}

// TestAQueueThatRedisLostIsDeleted: its entry in the directory is left, and nobody could get rid of it otherwise.
func TestAQueueThatRedisLostIsDeleted(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	if n, err := redistest.Shared(t).Client(t).Del(t.Context(), "{"+s.ns+"/hooks}:meta").Result(); n != 1 || err != nil {
		t.Fatalf("deleted %d keys: %v", n, err)
	}
	s.refused(4, words("queue show hooks"), "gone from Redis")
	s.must("queue", "delete", "hooks", "--yes")
	s.refused(4, words("queue delete hooks --yes"), "MessagingEntityNotFound")
	if got := s.must("queue", "list").object(t)["queue"]; got != "other" {
		t.Errorf("left is %v", got)
	}
}
