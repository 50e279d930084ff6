package cli

import (
	"strings"
	"testing"
)

// TestWhere: a condition chooses what is shown among messages and dead letters, by properties of the sender and of the broker (RU-8).
func TestWhere(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks}]\n")
	for _, send := range [][]string{
		{"--body", "first", "--prop", "size:=9", "--subject", "order"}, {"--body", "second", "--prop", "size:=2"}, {"--body", "third"}, {"--body", "fourth", "--prop", "size:=10"},
	} {
		s.must(append([]string{"send", "hooks"}, send...)...)
	}
	shown := func(args ...string) string {
		t.Helper()
		out, bodies := s.text(args...), []string{}
		for _, body := range []string{"first", "second", "third", "fourth"} {
			if strings.Contains(out, body) {
				bodies = append(bodies, body)
			}
		}
		return strings.Join(bodies, " ")
	}
	for condition, want := range map[string]string{
		"size > 8":                         "first fourth",
		"size > 8 AND sys.Label = 'order'": "first",
		"size IS NULL":                     "third",
		"sys.SequenceNumber < 3":           "first second",
		"size <> 9":                        "second fourth", // unknown is not true (RU-14)
		"1 = 0":                            "",
	} {
		if got := shown("peek", "hooks", "--where", condition); got != want {
			t.Errorf("%s shows %q, want %q", condition, got, want)
		}
	}
	if got := shown("peek", "hooks", "--where", "size > 8", "--max", "1"); got != "first" {
		t.Errorf("the first of two is %q", got)
	}
	for _, reason := range []string{"NoAddress", "NoPrice"} {
		s.must("receive", "hooks", "--settle", "dead-letter", "--reason", reason)
	}
	if got := shown("deadletter", "list", "hooks", "--where", "DeadLetterReason = 'NoPrice'"); got != "second" {
		t.Errorf("dead letters without a price: %q", got)
	}
}

func TestConditionsThatCannotBeJudged(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks}]\n")
	s.must("send", "hooks", "--body", "x", "--prop", "size=nine")
	s.refused(2, []string{"peek", "hooks", "--where", "size >"}, "--where: ")
	if got := s.run("peek", "hooks", "--where", "size > 8"); got.code != 0 || !strings.Contains(got.err, "1 message skipped") || got.out != "" {
		t.Errorf("a text beside a number:\n%s%s", got.out, got.err)
	}
}
