package cli

import (
	"fmt"
	"strings"
	"testing"
)

// dieOf makes a dead letter of the next message of hooks.
func (s cli) dieOf(reason, description string) {
	s.t.Helper()
	s.must("receive", "hooks", "--settle", "dead-letter", "--reason", reason, "--description", description)
}

// TestDeadLetterGroups: what died alike is one group, whose name the other commands take.
func TestDeadLetterGroups(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	s.must("send", "hooks", "--count", "5", "--body", "x", "--type", "order")
	for i := range 4 {
		s.dieOf("NoPrice", fmt.Sprintf("article %d has no price", 100+i))
	}
	s.dieOf("NoAddress", "")
	groups := s.must("deadletter", "groups", "hooks").lines(t)
	if len(groups) != 2 || groups[0]["dead_letters"] != 4.0 || groups[0]["error_pattern"] != "article # has no price" || groups[0]["sequence_number"] != 1.0 ||
		groups[1]["reason"] != "NoAddress" || groups[1]["message_type"] != "order" {
		t.Fatalf("got %v", groups)
	}
	id := groups[0]["dead_letter_group"].(string)
	for line, want := range map[string]string{
		"deadletter list hooks --group " + id:                                   "1 2 3 4",
		"deadletter list hooks --from 3 --group " + id:                          "3 4",
		"deadletter list hooks --max 1 --where DeadLetterReason='NoAddress'":    "5",
		"deadletter list hooks --since 1h":                                      "1 2 3 4 5",
		"deadletter list hooks --until 1h":                                      "",
		"deadletter list hooks --since 2000-01-01 --until 2000-01-02":           "",
		"deadletter list hooks --where DeadLetterErrorDescription~LIKE~'%102%'": "3",
	} {
		var got []string
		args := strings.Fields(line)
		for i := range args {
			args[i] = strings.ReplaceAll(args[i], "~", " ")
		}
		for _, m := range s.must(args...).lines(t) {
			got = append(got, fmt.Sprint(m["sequence_number"]))
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%s: got %v, want %s", line, got, want)
		}
	}
	if table := s.text("deadletter", "groups", "hooks"); !strings.Contains(table, "article # has no price") || !strings.Contains(table, id) {
		t.Errorf("the table is\n%s", table)
	}
}

// TestWhatExpiresIsListed: without a host nobody has made a dead letter of it yet.
func TestWhatExpiresIsListed(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: offers, dead_lettering_on_message_expiration: on}]\n")
	s.must("send", "offers", "--body", "x", "--ttl", "1ms")
	if got := s.must("deadletter", "list", "offers").lines(t); len(got) != 1 || got[0]["reason"] != "TTLExpiredException" {
		t.Errorf("listed are %v", got)
	}
}
