package cli

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// TestEdit changes what is named and keeps the rest; the old message stays as a dead letter.
func TestEdit(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--body", "old", "--prop", "qty:=9", "--prop", "draft:=true", "--prop", "region=south", "--subject", "order", "--type", "t", "--session", "s")
	s.must("queue", "disable", "hooks")
	got := s.must("message", "edit", "hooks", "1", "--prop", "region=north", "--remove-prop", "draft", "--reply-to", "answers").object(t)
	if got["new_sequence_number"] != 2.0 || got["sequence_number"] != 1.0 {
		t.Errorf("it said %v", got)
	}
	m := s.must("message", "show", "hooks", "2").object(t)
	said := strings.TrimSpace(fmt.Sprintln(m["body"], m["subject"], m["reply_to"], m["message_type"], m["session_id"], m["properties"]))
	if said != "old order answers t s map[parley.resubmit_count:1 parley.resubmitted:1 qty:9 region:north]" {
		t.Errorf("the edited message is %s", said)
	}
	s.must("queue", "enable", "hooks")
	s.dieOf("NoPrice", "")
	s.must("deadletter", "edit", "hooks", "2", "--body", "new")
	if m := s.must("message", "show", "hooks", "3").object(t); m["body"] != "new" || m["properties"].(map[string]any)["region"] != "north" {
		t.Errorf("the second edit is %v", m)
	}
	s.refused(3, words("deadletter edit hooks 2 --body again"), "it became message 3")
	s.refused(3, words("message edit hooks 3 --type other"), "keeps its type")
	s.refused(2, words("message edit hooks 3 --remove-prop colour"), "no property \"colour\"")
	s.refused(4, words("message edit hooks 77 --body x"), "no message 77")
	s.must("audit")
}

func TestEditGivesASessionWhereThereIsNone(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: in, forward_to: strict}, {name: strict, requires_session: on}]")
	s.must("send", "in", "--body", "x")
	s.must("deadletter", "edit", "in", "1", "--session", "s")
	if m := s.must("message", "show", "strict", "1").object(t); m["session_id"] != "s" {
		t.Errorf("the edited message is %v", m)
	}
	s.refused(3, words("message edit strict 1 --session other"), "keeps its session")
}
