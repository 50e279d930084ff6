package cli

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf8"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// The tests of this file and of reported….go beside it begin with failures that people who run brokers reported in public. Each comment says what went
// wrong there.

// witness starts a host with the plugin testdata/witness on the queue in, which gives a message up after two deliveries.
func (s cli) witness() *process {
	s.t.Helper()
	module := compiled.PluginFile(s.t, filepath.Join("testdata", "witness"))
	p := s.start("serve", "-f", writeFile(s.t, "f.yaml", `
queues: [{name: in, max_delivery_count: 2, retry: {initial: 0s, max: 0s}}, {name: out}]
plugins: [{name: witness, source: `+module+`, queue: in}]
`))
	p.ready()
	return p
}

// awaitDead waits until in has so many dead letters and nothing else, and returns them.
func (s cli) awaitDead(n int) []map[string]any {
	s.t.Helper()
	redistest.Eventually(s.t, fmt.Sprintf("%d dead letters", n), func() bool {
		c := s.counts("in")
		return c["dead_letter"] == float64(n) && c["total"] == float64(n)
	})
	return s.must("deadletter", "list", "in").lines(s.t)
}

// TestBytesSurviveTheDeadLetterQueue: bodies that were no text came back from an error queue as Base64, or full of replacement characters, since some part of
// that way took them for text. Here the handler sees the same bytes before and after a resubmit, and every look at a dead letter has them.
func TestBytesSurviveTheDeadLetterQueue(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	s := newCLI(t)
	s.witness()
	body := []byte("\x00\xff\xfe\r\n\x80")
	file := filepath.Join(t.TempDir(), "body")
	if err := os.WriteFile(file, body, 0o600); err != nil {
		t.Fatal(err)
	}
	s.must("send", "in", "--body-file", file)
	saw := fmt.Sprintf("HandlerError: 6 bytes, SHA-256 %x", sha256.Sum256(body))
	for seq := 1; seq <= 2; seq++ {
		dead := s.awaitDead(1)[0]
		history, _ := dead["attempt_history"].([]any)
		if dead["last_error"] != saw || len(history) != 2 || dead["body_base64"] != "AP/+DQqA" || dead["body"] != nil {
			t.Errorf("dead letter %d is %v", seq, dead)
		}
		if got := s.must("deadletter", "export", "in").object(t); got["body_base64"] != "AP/+DQqA" {
			t.Errorf("exported is %v", got["body_base64"])
		}
		if text := s.text("deadletter", "show", "in", fmt.Sprint(seq)); !strings.Contains(text, "body (6 bytes, as base64)\n  AP/+DQqA") {
			t.Errorf("people see\n%s", text)
		}
		if seq == 1 {
			s.must("deadletter", "resubmit", "in", "1")
			redistest.Eventually(t, "it to come back and die", func() bool {
				return strings.Contains(s.must("deadletter", "list", "in").out, `"sequence_number":2,`)
			})
		}
	}
	s.must("audit")
}

// TestSizesAtTheLimit: large messages vanished without an error, broke the connection, or became dead letters that were too large to go back. Here a body at the
// limit passes whole, and dies and comes back; one byte more is refused before anything is sent, whatever its size, and the connection stays usable.
func TestSizesAtTheLimit(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	const limit = 256 << 10
	s := newCLI(t)
	s.witness()
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: s.redis, Namespace: s.ns})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	for _, size := range []int{limit + 1, 1 << 20, 512<<20 + 1} { // the last one is more than Redis takes
		_, err := b.Send(t.Context(), "in", broker.Outgoing{Body: make([]byte, size)})
		if broker.ExitCode(err) != broker.ExitFailed || !strings.Contains(fmt.Sprint(err), "MessageSizeExceeded") {
			t.Errorf("%d bytes: %v", size, err)
		}
		if q, err := b.Queue(t.Context(), "in"); err != nil || q.Counts.Total != 0 {
			t.Errorf("behind %d bytes the queue has %d messages, %v", size, q.Counts.Total, err)
		}
		file := filepath.Join(t.TempDir(), "body")
		if err := os.WriteFile(file, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Truncate(file, int64(size)); err != nil { // it takes no room
			t.Fatal(err)
		}
		s.refused(1, []string{"send", "in", "--body-file", file}, "MessageSizeExceeded")
	}
	var want []string
	for _, size := range []int{0, 1, limit} {
		body := bytes.Repeat([]byte{'a'}, size)
		if _, err := b.Send(t.Context(), "in", broker.Outgoing{Body: body}); err != nil {
			t.Fatal(err)
		}
		want = append(want, fmt.Sprintf("HandlerError: %d bytes, SHA-256 %x", size, sha256.Sum256(body)))
	}
	for i, dead := range s.awaitDead(3) {
		if dead["last_error"] != want[i] {
			t.Errorf("the handler saw %v, want %s", dead["last_error"], want[i])
		}
	}
	s.must("deadletter", "resubmit", "in", "3")
	redistest.Eventually(t, "the largest to come back and die", func() bool {
		return strings.Contains(s.must("deadletter", "list", "in", "--from", "4").out, want[2])
	})
	s.must("audit")
}

// TestNoReasonIsTooLong: a broker refused dead letters whose reason or stack was beyond a limit, so their messages were tried without end. Here such texts are cut
// on a character's border, marked with the length they had, and the message dies when it should.
func TestNoReasonIsTooLong(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	s := newCLI(t)
	s.witness()
	s.must("send", "in", "--type", "long error", "--body", "")
	s.must("send", "in", "--type", "long reason", "--body", "")
	dead := s.awaitDead(2)
	long := strings.Repeat("é", 20_000)
	s.must("send", "out", "--body", "")
	s.must("receive", "out", "--settle", "dead-letter", "--reason", long, "--description", long+"\xff\xfe"+strings.Repeat("x", 1<<20))
	dead = append(dead, s.must("deadletter", "list", "out").object(t))
	if dead[0]["delivery_count"] != 2.0 || dead[0]["reason"] != "MaxDeliveryCountExceeded" || dead[1]["delivery_count"] != 0.0 {
		t.Errorf("they died as %v after %v deliveries, and after %v", dead[0]["reason"], dead[0]["delivery_count"], dead[1]["delivery_count"])
	}
	for i, field := range []string{"last_error", "reason", "reason"} {
		for _, name := range []string{field, "description"} {
			text := dead[i][name].(string)
			if i == 0 && name == "description" { // that of the limit
				continue
			}
			if n := utf8.RuneCountInString(text); n > 4096 || n < 4000 || !utf8.ValidString(text) || !strings.Contains(text, "éé… (truncated, ") {
				t.Errorf("%s of dead letter %d has %d characters and ends with %q", name, i, n, text[max(0, len(text)-60):])
			}
		}
	}
	if text := dead[2]["reason"].(string); !strings.HasSuffix(text, "… (truncated, 40000 bytes)") {
		t.Errorf("the reason ends with %q", text[max(0, len(text)-60):])
	}
	s.must("audit")
}

// TestEditedAndResubmitted: an edited message was handled beside the one that it stood for, and one that failed again could not be edited a second time. Here the
// handler sees the new body alone, once, and what was edited stays to be read, with the number of what stands for it.
func TestEditedAndResubmitted(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	s := newCLI(t)
	s.witness()
	s.must("send", "in", "--type", "order", "--body", `{"qty":-1}`, "--prop", "region=south")
	s.awaitDead(1)
	s.must("deadletter", "edit", "in", "1", "--body", `{"qty":-10}`) // which is as bad
	redistest.Eventually(t, "the edited one to die", func() bool { return s.counts("in")["dead_letter"] == 2.0 })
	s.must("deadletter", "edit", "in", "2", "--body", `{"qty":1}`)
	redistest.Eventually(t, "the order to be sent on", func() bool { return s.counts("out")["ready"] == 1.0 })
	if got := s.must("receive", "out").object(t); got["body"] != `{"qty":1}` {
		t.Errorf("the handler saw %v", got["body"])
	}
	var chain []any
	for _, d := range s.awaitDead(2) {
		chain = append(chain, d["sequence_number"], d["body"], d["reason"], strings.HasPrefix(d["description"].(string), fmt.Sprintf("message %v stands for it", d["sequence_number"].(float64)+1)))
	}
	if got := fmt.Sprint(chain); got != `[1 {"qty":-1} MessageEdited true 2 {"qty":-10} MessageEdited true]` {
		t.Errorf("what is left of them is %s", got)
	}
	s.refused(3, words("deadletter resubmit in 1"), "message 2")
	raw := filepath.Join(t.TempDir(), "raw")
	if err := os.WriteFile(raw, []byte("\x00-1\xff"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.must("queue", "disable", "in", "--what", "receive")
	s.must("send", "in", "--type", "order", "--body-file", raw, "--prop", "region=south")
	s.must("message", "edit", "in", "4", "--prop", "region=north")
	if got := s.must("peek", "in").object(t); got["body_base64"] != "AC0x/w==" || got["properties"].(map[string]any)["region"] != "north" {
		t.Errorf("with another property it is %v", got)
	}
	s.must("audit")
}
