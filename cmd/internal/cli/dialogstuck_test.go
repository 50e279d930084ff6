package cli

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func askInventory(s cli, bodies ...string) (handle string) {
	handle = s.must("dialog", "begin", "--from", "//shop/Web", "--to", "//shop/Inventory").object(s.t)["conversation_handle"].(string)
	for _, body := range bodies {
		s.must("dialog", "send", handle, "--body", body)
	}
	return handle
}

func TestUnansweredConversationsAreListedOldestFirst(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(dialogEntities)
	wantUnanswered := func(service string, want ...string) {
		t.Helper()
		var got []string
		for _, e := range s.must("dialog", "list", "--unanswered", "--service", service).lines(t) {
			got = append(got, e["conversation_handle"].(string))
		}
		if !slices.Equal(got, want) {
			t.Errorf("unanswered by %q: %v, want %v", service, got, want)
		}
	}
	askInventory(s)
	first, second := askInventory(s, "a"), askInventory(s, "b")
	s.must("dialog", "send", first, "--body", "a reminder")
	wantUnanswered("//shop/Inventory", first, second)
	wantUnanswered("//shop/Other")

	target := s.must("dialog", "show", first).object(t)["far_conversation_handle"].(string)
	s.must("dialog", "send", target, "--body", "reply")
	wantUnanswered("", second)
	s.must("dialog", "send", first, "--body", "another request")
	wantUnanswered("", second, first)
	s.must("dialog", "end", target, "--error", "127", "--description", "no")
	wantUnanswered("", second)
}

func TestASkippedMessageIsAnnouncedAndLeavesAGap(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(strings.Replace(dialogEntities, "{name: inventory}", "{name: inventory, on_dead_letter: continue, max_delivery_count: 11, retry: {initial: 0s}}", 1))
	handle := askInventory(s, "poison", "next")
	fail := func(times int) {
		for range times {
			s.must("dialog", "receive", "inventory", "--top", "1", "--wait", "5s", "--rollback")
		}
	}
	for _, want := range []string{"After 5 more failures the queue turns OFF again", "After 1 more failure it is dead-lettered, and its conversation goes on without it. //shop/Web is not told"} {
		fail(5)
		if got := s.run("queue", "enable", "inventory").err; !strings.Contains(got, want) {
			t.Errorf("enable said %q, want %q", got, want)
		}
	}
	wantSkipped := func(want float64) map[string]any {
		t.Helper()
		far := s.must("dialog", "show", handle).object(t)["far_side"].(map[string]any)
		if far["skipped"] != want {
			t.Errorf("%v messages are skipped, want %v", far["skipped"], want)
		}
		return far
	}
	fail(1)
	wantSkipped(1)
	s.must("deadletter", "resubmit", "inventory", "1")
	wantSkipped(0)
	s.must("queue", "purge", "inventory", "--yes")
	s.must("dialog", "end", fmt.Sprint(wantSkipped(2)["conversation_handle"]))
	wantSkipped(2)
}
