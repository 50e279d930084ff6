package guest

import (
	"bytes"
	"context"
	"log/slog"
	"regexp"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

// peekerFunc is a Peeker of one function.
type peekerFunc func() error

func (f peekerFunc) Peek(context.Context, string, int64, int) ([]broker.Message, error) {
	return nil, f()
}

// told are the texts of a log, in their order.
func told(log string) string {
	var all []string
	for _, line := range regexp.MustCompile(`level=(\S+) msg=(?:"([^"]*)"|(\S+)).* stream=(\S+)`).FindAllStringSubmatch(log, -1) {
		all = append(all, line[1]+" "+line[4]+": "+line[2]+line[3])
	}
	return strings.Join(all, "\n")
}

// TestLinesAppearWhileTheAttemptRuns: what a plugin says is in the host's log when it has said it, in that order, and stays there when the attempt
// is rolled back.
func TestLinesAppearWhileTheAttemptRuns(t *testing.T) {
	var log bytes.Buffer
	const before = "ERROR log: to the log\nINFO stdout: to stdout\nINFO stdout: , and again\nWARN stderr: to stderr"
	meanwhile := ""
	p := load(t, goGuest(t, "testdata/verbs"), Options{
		Name: "p", Log: slog.New(slog.NewTextHandler(&log, nil)), Capabilities: []Capability{QueuePeek},
		Peeker: peekerFunc(func() error { meanwhile = told(log.String()); return nil }),
	})
	for range 2 { // the second attempt has another instance
		log.Reset()
		r := attemptOf(t, p, "tell")
		wantRollback(t, r, model.ReasonHandlerError, "no")
		if meanwhile != before {
			t.Errorf("while it ran the log had\n%s, want\n%s", meanwhile, before)
		}
		if got := told(log.String()); got != before+"\nINFO stdout: begun" {
			t.Errorf("after it the log has\n%s", got)
		}
		if n := strings.Count(log.String(), "plugin=p queue=orders attempt=1"); n != 5 {
			t.Errorf("%d lines say whose they are:\n%s", n, log.String())
		}
	}
}

// TestRepliesAreNoLines: what a command writes to stdout for a conversation is its reply, and not logged; what it says for a plain message is.
func TestRepliesAreNoLines(t *testing.T) {
	tier.Slow(t)
	var log bytes.Buffer
	p := loadCommand(t, Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
	wantCommit(t, p.Run(t.Context(), invocation(dialogMessage("fine"))))
	if got := told(log.String()); got != "WARN stderr: note" {
		t.Errorf("a dialog message is logged as\n%s", got)
	}
	log.Reset()
	wantCommit(t, p.Run(t.Context(), invocation(plain("fine"))))
	if got := told(log.String()); got != "WARN stderr: note\nINFO stdout: FINE" {
		t.Errorf("a plain message is logged as\n%s", got)
	}
}

func TestAStructuredLineKeepsItsLevelAndFields(t *testing.T) {
	var log bytes.Buffer
	p := load(t, goGuest(t, "testdata/verbs"), Options{Name: "p", Log: slog.New(slog.NewTextHandler(&log, nil))})
	wantCommit(t, attemptOf(t, p, "structured"))
	for _, want := range []string{`level=INFO msg="order paid" .* stream=stderr fields.order=17\n`, `level=ERROR msg="no stock" plugin=p .* stream=stdout fields.plugin=other\n`} {
		if !regexp.MustCompile(want).Match(log.Bytes()) {
			t.Errorf("no line matches %s:\n%s", want, &log)
		}
	}
}
