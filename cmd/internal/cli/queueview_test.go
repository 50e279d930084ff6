package cli

import (
	"bytes"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/queuecmd"
	"parley/internal/testkit/redistest"
)

// text runs a command that has to succeed, and returns what it prints for people.
func (s cli) text(args ...string) string {
	s.t.Helper()
	var out, errs bytes.Buffer
	code := run(s.t.Context(), append(args, "--redis", s.redis, "--namespace", s.ns, "-o", "table"), &out, &errs, strings.NewReader(""))
	if code != 0 || withoutTarget(errs.String()) != "" {
		s.t.Fatalf("parley %s: exit %d, stderr %q, stdout %q", strings.Join(args, " "), code, errs.String(), out.String())
	}
	return out.String()
}

// shows fails unless text holds a match of each pattern.
func shows(t *testing.T, text string, patterns ...string) {
	t.Helper()
	for _, p := range patterns {
		if !regexp.MustCompile(p).MatchString(text) {
			t.Errorf("nothing matches %q in\n%s", p, text)
		}
	}
}

// poisoned makes a queue OFF by a message that fails five times, with a message in front that does not.
func (s cli) poisoned(queue string) {
	s.t.Helper()
	s.apply("queues: [{name: " + queue + "}]\nservices: [{name: //t/" + queue + ", queue: " + queue + "}]\n")
	s.must("send", queue, "--body", "fine")
	s.must("receive", queue)
	s.must("send", queue, "--body", "bad", "--id", "order 17")
	for range 5 {
		s.must("receive", queue, "--settle", "abandon", "--description", "no stock")
	}
}

// TestAQueueThatIsOffSaysWhy: since when, why and through which message, where an on-call looks first.
func TestAQueueThatIsOffSaysWhy(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.poisoned("shop")
	const why = `off since [-0-9:. ]+\S*: message 2 failed 5 times in a row, last: HandlerError: no stock; parley queue enable shop`
	shows(t, s.text("queue", "show", "shop"), `(?m)^status +`+why)
	shows(t, s.text("queue", "list"), `(?m)^shop: `+why)
	for _, line := range []string{"show shop", "list"} {
		d := s.must(append([]string{"queue"}, strings.Fields(line)...)...).object(t)["disabled"].(map[string]any)
		at, err := time.Parse(time.RFC3339, d["since"].(string))
		if err != nil || time.Since(at).Abs() > time.Hour {
			t.Errorf("queue %s: since %v: %v", line, d["since"], err)
		}
		if d["reason"] != "poison" || d["failures"] != 5.0 || d["sequence_number"] != 2.0 || d["message_id"] != "order 17" || d["last_error"] != "HandlerError: no stock" {
			t.Errorf("queue %s: %v", line, d)
		}
	}
	if r := s.run("queue", "enable", "shop"); r.code != 0 || !strings.Contains(r.err, "After 5 more failures it is dead-lettered.") {
		t.Fatalf("enable: %+v", r)
	}
	if d := s.must("queue", "show", "shop").object(t)["disabled"]; d != nil {
		t.Errorf("a queue that is on says %v", d)
	}
}

func TestAQueueThatSomebodyDisabledSaysWho(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: shop}]\n")
	for what, status := range map[string]string{"all": "disabled", "send": "send_disabled", "receive": "receive_disabled"} {
		s.must("queue", "disable", "shop", "--what", what)
		first := s.must("queue", "show", "shop").object(t)["disabled"].(map[string]any)
		s.must("queue", "disable", "shop", "--what", what) // again changes nothing
		d := s.must("queue", "show", "shop").object(t)["disabled"].(map[string]any)
		if d["reason"] != "operator" || d["client"] != cmdutil.CallerName() || d["since"] != first["since"] || d["sequence_number"] != nil {
			t.Errorf("%s: %v, first %v", what, d, first)
		}
		shows(t, s.text("queue", "list"), `(?m)^shop: `+status+` since \S.* by `+regexp.QuoteMeta(cmdutil.CallerName())+`; parley queue enable shop$`)
		s.must("queue", "enable", "shop")
	}
}

// TestWhoReadsAQueue tells apart what was "READERS 0".
func TestWhoReadsAQueue(t *testing.T) {
	t.Parallel()
	q := broker.QueueInfo{Status: broker.QueueActive}
	off := broker.QueueInfo{Status: broker.QueueOff}
	busy := broker.QueueInfo{Status: broker.QueueActive, Readers: 3}
	two := []string{"web1:7", "web2:9"}
	for _, c := range []struct {
		q          *broker.QueueInfo
		hosts      []string
		cell, text string
	}{
		{&q, nil, "no host", "none: no host serves it"},
		{&q, two, "idle", "none open: idle, served by 2 hosts (web1:7, web2:9)"},
		{&busy, two, "3", "3, served by 2 hosts (web1:7, web2:9)"},
		{&busy, nil, "3", "3"},
		{&off, two[:1], "off", "none while it is off, served by 1 host (web1:7)"},
	} {
		if got := queuecmd.ReadersCell(c.q, c.hosts); got != c.cell {
			t.Errorf("cell %q, want %q", got, c.cell)
		}
		if got := queuecmd.ReadersText(c.q, c.hosts); got != c.text {
			t.Errorf("text %q, want %q", got, c.text)
		}
	}
}

func TestWhoHoldsAMessageAndHowOldTheOldestIs(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: shop}]\n")
	if q := s.must("queue", "show", "shop").object(t); q["oldest_enqueued_time"] != nil || len(q["holders"].([]any)) != 0 {
		t.Errorf("an empty queue: %v", q)
	}
	s.must("send", "shop", "--body", "a")
	s.must("send", "shop", "--body", "b")
	taken := s.must("receive", "shop", "--settle", "none").object(t)
	q := s.must("queue", "show", "shop").object(t)
	if q["oldest_enqueued_time"] != taken["enqueued_time"] {
		t.Errorf("oldest %v, want %v", q["oldest_enqueued_time"], taken["enqueued_time"])
	}
	held := q["holders"].([]any)
	if len(held) != 1 {
		t.Fatalf("held by %v", held)
	}
	h := held[0].(map[string]any)
	if h["name"] != cmdutil.CallerName() || h["kind"] != "client" || h["messages"] != 1.0 || h["until"] != taken["locked_until"] || h["since"] == nil {
		t.Errorf("held by %v, received %v", h, taken)
	}
	shows(t, s.text("queue", "show", "shop"), `(?m)^oldest message +\d+s old, enqueued `, `(?m)^  1 message held by +client `+regexp.QuoteMeta(cmdutil.CallerName())+`, since \S.*, until \S`)
}

// TestOneQueueThatFailsHidesNoOther: what is stored of one cannot be read.
func TestOneQueueThatFailsHidesNoOther(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: a}, {name: b}, {name: c}]\n")
	c := redistest.Shared(t).Client(t)
	key := "{" + s.ns + "/b}:meta"
	if err := c.Rename(t.Context(), key, key+"-kept").Err(); err != nil {
		t.Fatal(err)
	}
	if err := c.Set(t.Context(), key, "no hash", 0).Err(); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"queue list", "monitor --once"} {
		r := s.run(words(line)...)
		names := []any{}
		for _, q := range r.lines(t) {
			names = append(names, q["queue"])
		}
		if got := fmt.Sprint(names); got != "[a c]" || r.code == 0 || !contains(r.err, "1 of 3 queues cannot be read (b)") {
			t.Errorf("%s: %s, exit %d, %q", line, got, r.code, r.err)
		}
	}
}

func TestShowTellsTheUsedQuotaAndWhenAQueueWasDefined(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks, max_size: 1KiB, max_message_size: 1KiB}]")
	s.must("send", "hooks", "--body", "12345")
	s.dieOf("NoPrice", "")
	if q := s.must("queue", "show", "hooks").object(t); q["quota_bytes"] != 5.0 || q["created_time"] == nil || q["updated_time"] != q["created_time"] {
		t.Errorf("the queue is %v", q)
	}
}
