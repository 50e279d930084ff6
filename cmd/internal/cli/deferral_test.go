package cli

import (
	"fmt"
	"testing"
)

// TestDeferAndReceiveByNumber: a message that is set aside is shown, and received by its number alone.
func TestDeferAndReceiveByNumber(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	for _, body := range []string{"a", "b", "c"} {
		s.must("send", "hooks", "--body", body)
	}
	s.must("receive", "hooks", "--settle", "defer", "--max", "2")
	s.wantCount("hooks", "deferred", 2)
	if m := s.must("peek", "hooks").lines(t); len(m) != 3 || m[0]["status"] != "deferred" || m[2]["status"] != "ready" {
		t.Errorf("peek shows %v", m)
	}
	s.refused(4, []string{"receive", "hooks", "--seq", "1,3"}, "MessageNotFound", "somebody has them: 3;")
	locked := s.must("receive", "hooks", "--seq", "2", "--settle", "none").object(t)
	if got := s.must("settle", "hooks", locked["lock_token"].(string), "defer").object(t); got["outcome"] != "deferred" {
		t.Errorf("settle defer printed %v", got)
	}
	if got := s.must("receive", "hooks", "--seq", "2", "--seq", "1").lines(t); len(got) != 2 || got[0]["body"] != "b" || got[1]["body"] != "a" {
		t.Errorf("received by number: %v", got)
	}
	s.wantCount("hooks", "total", 1)
}

// TestWhatCannotBeDeferredGoesBack is about messages of conversations.
func TestWhatCannotBeDeferredGoesBack(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: a}, {name: b}]\nservices: [{name: //A, queue: a, contracts: [DEFAULT]}, {name: //B, queue: b, contracts: [DEFAULT]}]\n")
	h := s.must("dialog", "begin", "--from", "//A", "--to", "//B").object(t)["conversation_handle"].(string)
	s.must("dialog", "send", h, "--body", "x")
	s.refused(3, []string{"receive", "b", "--settle", "defer"}, "DeferOfDialog")
	if got := s.must("receive", "b").lines(t); len(got) != 1 || got[0]["delivery_count"] != 1.0 {
		t.Errorf("received behind the refusal: %v", got)
	}
}

// TestCancelScheduled: the numbers that send prints cancel what it scheduled.
func TestCancelScheduled(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--body", "a", "--delay", "1h", "--count", "2")
	s.must("send", "hooks", "--body", "b")
	s.refused(4, []string{"message", "cancel", "hooks", "1", "3"}, "MessageNotFound", "nothing was cancelled", ": 3;")
	s.refused(2, []string{"message", "cancel", "hooks"}, "SEQ is missing")
	if got := s.must("message", "cancel", "hooks", "1", "2").lines(t); len(got) != 2 || got[1]["outcome"] != "cancelled" || got[1]["sequence_number"] != 2.0 {
		t.Errorf("cancel printed %v", got)
	}
	s.wantCount("hooks", "total", 1)
}

// TestAbandonWithDelayAndProperties: both are seen at the next delivery.
func TestAbandonWithDelayAndProperties(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--body", "a", "--prop", "step:=1", "--prop", "who=me")
	s.must("receive", "hooks", "--settle", "abandon", "--delay", "1h", "--prop", "step:=2")
	if m := s.must("peek", "hooks").object(t); m["status"] != "retrying" || fmt.Sprint(m["properties"]) != "map[step:2 who:me]" {
		t.Errorf("peek shows %v", m)
	}
	s.must("send", "hooks", "--body", "b")
	token := s.must("receive", "hooks", "--settle", "none").object(t)["lock_token"].(string)
	s.must("settle", "hooks", token, "abandon", "--delay", "0s", "--prop", "again=yes")
	if m := s.must("receive", "hooks").object(t); m["body"] != "b" || m["delivery_count"] != 2.0 || fmt.Sprint(m["properties"]) != "map[again:yes]" {
		t.Errorf("received %v", m)
	}
}
