package cli

import "testing"

// TestTakingOutOneMessage: a poison message without a conversation turns its queue off. It is looked at, taken out alone, and deleted.
func TestTakingOutOneMessage(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(`
queues: [{name: hooks, max_delivery_count: 9, retry: {initial: 0s}, poison_message_handling: {status: on, rollbacks: 2}}]
`)
	s.must("send", "hooks", "--body", "BAD")
	s.must("send", "hooks", "--body", "good")
	for range 2 {
		s.must("receive", "hooks", "--settle", "abandon", "--description", "no such customer")
	}
	if got := s.must("queue", "show", "hooks").object(t)["status"]; got != "off" {
		t.Fatalf("the queue is %v", got)
	}
	s.onScreen([]string{"message", "show", "hooks", "1"}, "BAD", "HandlerError: no such customer", "ready")
	if got := s.must("message", "show", "hooks", "2").object(t); got["body"] != "good" || got["delivery_count"] != 0.0 {
		t.Errorf("the neighbour is %v", got)
	}
	s.refused(4, words("message show hooks 3"), "MessageNotFound", "parley peek")
	s.refused(2, words("message show hooks first"), "whole number")
	s.refused(2, words("message delete hooks 1"), "permanently deletes message 1 of hooks", "pass --yes")
	if got := s.must("message", "dead-letter", "hooks", "1", "--reason", "Mine").object(t); got["outcome"] != "dead_lettered" || got["path"] != "hooks" {
		t.Errorf("message dead-letter printed %v", got)
	}
	if got := s.must("deadletter", "show", "hooks", "1").object(t); got["reason"] != "Mine" || got["delivery_count"] != 2.0 {
		t.Errorf("the dead letter is %v", got)
	}
	s.refused(3, words("message dead-letter hooks/$DeadLetterQueue 1"), "DeadLetterOfDeadLetter")
	s.must("message", "delete", "hooks/$DeadLetterQueue", "1", "--yes")
	s.refused(4, words("message delete hooks/$DeadLetterQueue 1 --yes"), "MessageNotFound")
	s.must("queue", "enable", "hooks")
	held := s.must("receive", "hooks", "--settle", "none").lines(t)
	s.refused(3, words("message delete hooks 2 --yes"), "MessageHeld", "receiver ", "until")
	s.must("settle", "hooks", held[0]["lock_token"].(string), "complete")
	s.wantCount("hooks", "total", 0)
	s.must("audit")
}

// TestDeliveriesAreShownAsReceiversAndPeekersExpect: the first delivery is 1 to who receives it, and 0 have failed then (DC-2).
func TestDeliveriesAreShownAsReceiversAndPeekersExpect(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks, max_delivery_count: 2, retry: {initial: 0s}}]\n")
	s.must("send", "hooks", "--body", "x")
	count := func(want float64, line string) {
		t.Helper()
		if got := s.must(words(line)...).lines(t); len(got) != 1 || got[0]["delivery_count"] != want {
			t.Errorf("parley %s printed %v, want delivery_count %v", line, got, want)
		}
	}
	for n := range 2 {
		count(float64(n), "peek hooks")
		count(float64(n), "message show hooks 1")
		count(float64(n+1), "receive hooks --settle abandon")
	}
	count(2, "deadletter list hooks")
	count(3, "receive hooks/$DeadLetterQueue --settle abandon")
	s.onScreen(words("deadletter show hooks 1"), "failed deliveries  2")
	s.onScreen(words("receive hooks/$DeadLetterQueue"), "delivery         3")
}
