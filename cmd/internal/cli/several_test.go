package cli

import (
	"fmt"
	"strings"
	"testing"
)

// TestEachOfSeveralIsTried: whatever a command does to several things, one that is refused stops none of the others, each has a line, and the
// exit code is the worst. Said again it does what is left.
func TestEachOfSeveralIsTried(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: a}, {name: b}, {name: c}]\nservices: [{name: //s, queue: c, contracts: [DEFAULT]}]\n")
	s.must("send", "a", "--count", "2", "--body", "x")
	s.must("send", "b", "--count", "3", "--body", "x")
	s.must("receive", "b", "--settle", "dead-letter", "--reason", "R")
	begin := func() string {
		return s.must("dialog", "begin", "--from", "//s", "--to", "//s").object(t)["conversation_handle"].(string)
	}
	one, two, none := begin(), begin(), "00000001-0000-4000-8000-000000000000"
	for _, tc := range []struct {
		line, rows, summary string
		exit                int
	}{
		{"queue disable a none b", "a:disabled none:MessagingEntityNotFound b:disabled", "2 of 3 queues switched, 1 rejected, 0 not tried", 4},
		{"queue enable a b", "a:active b:active", "", 0},
		{"queue purge none a b --yes", "none:MessagingEntityNotFound a:2 b:2", "2 of 3 queues purged", 4},
		{"deadletter purge none a b --yes", "none:MessagingEntityNotFound a:0 b:1", "2 of 3 queues purged", 4},
		{"dialog end " + one + " " + none + " " + two, one + ":true " + none + ":ConversationNotFound " + two + ":true", "2 of 3 conversations ended", 4},
		{"queue delete c a --yes --force", "c:DefinitionInUse a:deleted", "1 of 2 queues deleted", 3},
		{"queue delete a none b --yes", "a:MessagingEntityNotFound none:MessagingEntityNotFound b:deleted", "1 of 3 queues deleted, 2 rejected", 4},
	} {
		r := s.run(words(tc.line)...)
		if tc.exit != 0 {
			checkRefusal(t, r, tc.exit, words(tc.line), tc.summary)
		}
		var got []string
		for _, row := range r.lines(t) {
			name, came := row["queue"], row["status"]
			for _, key := range []string{"purged", "ended"} {
				if v, ok := row[key]; ok {
					came = v
				}
			}
			if h, ok := row["conversation_handle"]; ok {
				name = h
			}
			if e, ok := row["error"].(map[string]any); ok {
				came = e["code"]
			}
			got = append(got, fmt.Sprintf("%v:%v", name, came))
		}
		if r.code != tc.exit || strings.Join(got, " ") != tc.rows {
			t.Errorf("%s: exit %d, got  %s\nwant %d, %s", tc.line, r.code, strings.Join(got, " "), tc.exit, tc.rows)
		}
	}
	away := cli{t, "redis://127.0.0.1:1", s.ns}
	away.refused(5, words("queue enable a b"), "BrokerUnreachable")
}
