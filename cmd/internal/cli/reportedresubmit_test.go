package cli

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// moment reads a time of JSON output.
func moment(t *testing.T, v any) time.Time {
	t.Helper()
	at, err := time.Parse(time.RFC3339, fmt.Sprint(v))
	if err != nil {
		t.Fatal(err)
	}
	return at
}

// TestWhatComesBackIsAsNew: tools took a dead letter away before its message was sent, to a queue that did not take it, and left marks and counts of the old failure
// on it, so that it died again at once. Here a refused resubmit moves nothing, and what comes back has lived and failed never.
func TestWhatComesBackIsAsNew(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	server := redistest.Start(t, redistest.Clocked())
	s := cli{t, server.URL(), "back"}
	s.apply(`
queues: [{name: hooks, retry: {initial: 0s, max: 0s}, dead_lettering_on_message_expiration: on, poison_message_handling: {status: on, rollbacks: 50}}]
`)
	trace := "traceparent=00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
	s.must("send", "hooks", "--body", "tried", "--prop", "k=v", "--prop", trace, "--content-type", "text/plain", "--id", "tried")
	for range 10 {
		s.must("receive", "hooks", "--settle", "abandon")
	}
	s.must("send", "hooks", "--body", "late", "--ttl", "10m")
	server.SetClock(t, time.Hour)
	if got := s.must("deadletter", "list", "hooks").lines(t); len(got) != 2 || got[0]["reason"] != "MaxDeliveryCountExceeded" || got[1]["reason"] != "TTLExpiredException" {
		t.Fatalf("dead letters are %v", got)
	}

	s.must("queue", "disable", "hooks")
	s.refused(3, words("deadletter resubmit hooks 1"), "9617")
	s.refused(3, words("deadletter resubmit hooks --all --yes"), "9617")
	s.wantCount("hooks", "dead_letter", 2)
	s.wantCount("hooks", "total", 2)
	s.must("queue", "enable", "hooks")
	s.must(words("deadletter resubmit hooks --all --yes")...)
	got := s.must("peek", "hooks").lines(t)
	if len(got) != 2 || got[0]["message_id"] != "tried" || got[0]["delivery_count"] != 0.0 || got[0]["rollback_count"] != 0.0 || got[0]["content_type"] != "text/plain" || got[0]["reason"] != nil {
		t.Fatalf("it came back as %v", got)
	}
	if p := got[0]["properties"].(map[string]any); p["k"] != "v" || "traceparent="+fmt.Sprint(p["traceparent"]) != trace || p["parley.dead_letter_reason"] != nil {
		t.Errorf("its properties are %v", p)
	}
	if lives := moment(t, got[1]["expires_at"]).Sub(moment(t, got[1]["enqueued_time"])); lives != 10*time.Minute {
		t.Errorf("what had expired lives %v more", lives)
	}
	s.must("audit")
}

// TestAResubmitIsNoDuplicate: a queue that detects duplicates swallowed messages that were sent again from its dead letters, and they were lost. Here the resubmitted
// one is delivered, and only what a producer sends twice is dropped, and counted.
func TestAResubmitIsNoDuplicate(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks, requires_duplicate_detection: on}]\n")
	s.must("send", "hooks", "--body", "x", "--id", "order-7")
	s.dieOf("Bad", "")
	s.must("deadletter", "resubmit", "hooks", "1")
	if got := s.must("send", "hooks", "--body", "x", "--id", "order-7").object(t); got["duplicate"] != true {
		t.Errorf("a second send printed %v", got)
	}
	if got := s.must("receive", "hooks", "--max", "9").lines(t); len(got) != 1 || got[0]["message_id"] != "order-7" {
		t.Errorf("received %v", got)
	}
	if got := s.must("queue", "show", "hooks").object(t); got["duplicates"] != 1.0 {
		t.Errorf("the queue says that it dropped %v", got["duplicates"])
	}
}

// TestADeferredMessageThatExpired: messages that were set aside vanished after their time to live, or could be reached by nobody. Here housekeeping leaves one where it is,
// and it can be made a dead letter by hand; who asks for it after its time finds it in the dead-letter queue.
func TestADeferredMessageThatExpired(t *testing.T) {
	t.Parallel()
	server := redistest.Start(t, redistest.Clocked())
	s := cli{t, server.URL(), "deferred"}
	s.apply("queues: [{name: hooks, dead_lettering_on_message_expiration: on}]\n")
	s.must("send", "hooks", "--count", "3", "--body", "x", "--ttl", "1m")
	s.must("receive", "hooks", "--max", "3", "--settle", "defer")
	server.SetClock(t, time.Hour)
	if got := s.must("peek", "hooks").lines(t); len(got) != 3 || got[0]["status"] != "deferred" {
		t.Errorf("an hour later it shows %v", got)
	}
	if r := s.run("queue", "purge", "hooks", "--yes"); r.code != 0 || !strings.Contains(r.err, "3 deferred messages left") {
		t.Errorf("purge: exit %d, %s", r.code, r.err)
	}
	s.wantCount("hooks", "deferred", 3)
	s.wantCount("hooks", "dead_letter", 0)
	s.must("message", "dead-letter", "hooks", "1", "--reason", "Mine")
	s.refused(4, words("receive hooks --seq 2"), "MessageNotFound")
	var reasons []string
	for _, d := range s.must("deadletter", "list", "hooks").lines(t) {
		reasons = append(reasons, fmt.Sprint(d["sequence_number"], " ", d["reason"]))
	}
	if got := strings.Join(reasons, " "); got != "1 Mine 2 TTLExpiredException" {
		t.Errorf("dead letters are %s", got)
	}
	s.wantCount("hooks", "deferred", 1)
	s.must("audit")
}
