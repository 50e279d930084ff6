package cli

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// brokenOutputs are outputs that nobody can read: a full device, and a pipe whose reader has gone.
func brokenOutputs(t *testing.T) map[string]*os.File {
	t.Helper()
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	_ = reader.Close()
	t.Cleanup(func() { _, _ = full.Close(), writer.Close() })
	return map[string]*os.File{"a full device": full, "a closed pipe": writer}
}

// TestNothingIsConsumedUnseen runs every way to take messages as a process whose output nobody gets: each message is on its queue
// afterwards, at once, and no failed delivery is counted.
func TestNothingIsConsumedUnseen(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	s := newCLI(t)
	s.apply("queues: [{name: hooks}, {name: talk}]\nservices: [{name: //talk, queue: talk, contracts: [DEFAULT]}]\n")
	s.must("send", "hooks", "--count", "4", "--body", "x")
	s.must("receive", "hooks", "--settle", "dead-letter", "--reason", "R")
	s.begin("//talk", "//talk", "a", "b")
	for where, out := range brokenOutputs(t) {
		for _, line := range []string{
			"receive hooks --max 3", "receive hooks --max 3 --mode receive-and-delete", "receive hooks --max 3 --settle none",
			"receive hooks --max 3 --settle abandon", "receive hooks --max 3 --settle dead-letter --reason R",
			"receive hooks/$DeadLetterQueue", "dialog receive talk --top 2", "dialog receive talk --top 2 --rollback",
		} {
			for _, form := range []string{"table", "json"} {
				cmd, _, errs := command(t, append(strings.Fields(line), "--redis", s.redis, "--namespace", s.ns, "-o", form)...)
				cmd.Stdout = out
				code := exitCode(t, cmd.Run())
				checkRefusal(t, result{code, "", errs.String()}, 1, []string{line, "-o", form, where}, "the output cannot be written", "were released to")
			}
		}
	}
	for path, want := range map[string]int{"hooks": 3, "talk": 2} {
		s.wantCount(path, "ready", want)
		s.wantCount(path, "locked", 0)
		for _, m := range s.must("peek", path).lines(t) {
			if m["delivery_count"] != 0.0 || m["rollback_count"] != 0.0 {
				t.Errorf("an attempt that nobody saw is counted: %v", m)
			}
		}
	}
	s.wantCount("hooks", "dead_letter", 1)
	s.must("audit")
}

// interrupter ends its command's context with the first byte that it gets.
type interrupter struct {
	bytes.Buffer
	stop context.CancelFunc
}

func (w *interrupter) Write(p []byte) (int, error) {
	w.stop()
	return w.Buffer.Write(p)
}

// TestInterruptedReceive: what was printed is settled, and nothing else is taken.
func TestInterruptedReceive(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"table", "json"} {
		s := newCLI(t)
		s.apply(plainQueues)
		s.must("send", "hooks", "--count", "600", "--body", "the body")
		ctx, stop := context.WithCancel(t.Context())
		out := &interrupter{stop: stop}
		var errs bytes.Buffer
		code := run(ctx, []string{"receive", "hooks", "--max", "600", "--redis", s.redis, "--namespace", s.ns, "-o", form}, out, &errs, strings.NewReader(""))
		seen := strings.Count(out.String(), "the body")
		if code != 1 || !strings.Contains(errs.String(), "interrupted") || seen == 0 || seen == 600 {
			t.Errorf("%s: exit %d after %d messages: %s", form, code, seen, errs.String())
		}
		s.wantCount("hooks", "ready", 600-seen)
		s.wantCount("hooks", "locked", 0)
	}
}

// TestConsumedIsPrintedWhole: the output is the last copy of what is completed, so the text form leaves nothing out either.
func TestConsumedIsPrintedWhole(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	long := strings.Repeat("long ", 50)
	for _, body := range []string{long + "\n\tsecond line", "\xff\x00", "a\x1b[2J", ""} {
		if r := s.pipe(body, "send", "hooks", "-", "--prop", "k=two\nlines"); r.code != 0 {
			t.Fatal(r.err)
		}
	}
	if table := s.table("receive", "hooks", "--settle", "abandon"); strings.Contains(table, "STATUS") || strings.Contains(table, "locked") {
		t.Errorf("the state of what is settled next is printed:\n%s", table)
	}
	if table := s.table("peek", "hooks"); !strings.Contains(table, "STATUS") {
		t.Errorf("peek prints no state:\n%s", table)
	}
	got := s.table("receive", "hooks", "--max", "4")
	for _, want := range []string{
		fmt.Sprintf("body (%d bytes)\n  %s\n  \tsecond line\n\n", len(long)+13, long), "body (2 bytes, as base64)\n  /wA=\n",
		`body (5 bytes, quoted)` + "\n" + `  "a\x1b[2J"`, "body (0 bytes)\n", `"two\nlines"`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%q is missing in:\n%s", want, got)
		}
	}
	if strings.Contains(got, "locked") {
		t.Errorf("what is completed is called locked:\n%s", got)
	}
}
