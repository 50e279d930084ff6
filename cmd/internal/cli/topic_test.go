package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

const ordersFile = `
topics:
  - name: orders
    unrouted: rest
    subscriptions:
      - name: goods
        rules:
          - {name: goods, sql: "sys.Label = 'goods' AND pieces > 1"}
          - {name: big, sql: "pieces > 10", action: "SET big = TRUE"}
      - name: rest
`

// TestTopicsOnTheCommandLine: what is sent to a topic is received from its subscriptions, and each refusal says what to do instead (EN-1).
func TestTopicsOnTheCommandLine(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(ordersFile)
	s.must("send", "orders", "--body", "two", "--subject", "goods", "--prop", "pieces:=2")
	s.must("send", "orders", "--body", "many", "--subject", "goods", "--prop", "pieces:=20")
	s.must("send", "orders", "--body", "other")
	s.must("send", "orders", "--body", "wrong", "--subject", "goods", "--prop", "pieces=two")
	for _, want := range [][]string{
		{"peek orders/subscriptions/goods", "two", "many"},
		{"receive orders/Subscriptions/rest", "other"},
		{"deadletter list orders/Subscriptions/goods", "FilterException"},
		{"topic list", "orders", "goods, rest"},
		{"topic show orders", "unrouted messages go to", "rest"},
		{"subscription list", "orders/Subscriptions/goods", "orders/Subscriptions/rest"},
		{"subscription show orders/Subscriptions/goods", "rule big", "SET big = TRUE"},
		{"rule list orders/subscriptions/goods", "pieces > 10", "big"},
		{"rule show orders/Subscriptions/goods BIG", "SET big = TRUE"},
	} {
		out := s.text(strings.Fields(want[0])...)
		for _, w := range want[1:] {
			if !strings.Contains(out, w) {
				t.Errorf("parley %s does not show %q:\n%s", want[0], w, out)
			}
		}
	}
	s.refused(2, []string{"receive", "orders"}, "receive from one of its 2 subscriptions, such as orders/Subscriptions/goods")
	s.refused(2, []string{"send", "orders/Subscriptions/goods", "--body", "x"}, "send to orders")
	s.refused(4, []string{"topic", "show", "goods"}, "goods")
	s.refused(4, []string{"rule", "list", "orders/Subscriptions/good"}, `did you mean "orders/Subscriptions/goods"?`)
	s.refused(4, []string{"rule", "show", "orders/Subscriptions/goods", "bigg"}, `did you mean "big"?`)
}

// TestRuleTest: each rule says what becomes of a message, and what it saw; the types that do not fit are shown.
func TestRuleTest(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(ordersFile)
	for _, c := range []struct {
		props []string
		want  []string
	}{
		{[]string{"--subject", "goods", "--prop", "pieces:=20"}, []string{"goods: a copy, which it shares", "big: a copy of its own, with big = TRUE, pieces = 20", "pieces is the integer 20"}},
		{[]string{"--subject", "goods"}, []string{"goods: nothing", "unknown", "pieces is missing"}},
		{[]string{"--subject", "goods", "--prop", "pieces=20"}, []string{"goods: a dead letter: FilterException", "the string '20'"}},
	} {
		out := s.text(append([]string{"rule", "test", "orders/Subscriptions/goods"}, c.props...)...)
		for _, w := range c.want {
			if !strings.Contains(out, w) {
				t.Errorf("%v does not say %q:\n%s", c.props, w, out)
			}
		}
	}
	if n := s.text("topic", "list"); strings.Contains(n, "1") {
		t.Errorf("a test was counted:\n%s", n)
	}
}

// TestAPluginOnASubscription: a plugin handles what a subscription gets, and publishes to another topic with its commit.
func TestAPluginOnASubscription(t *testing.T) {
	tier.Slow(t)
	s := newCLI(t)
	file := writeFile(t, "topics.yaml", `
topics:
  - name: hooks
    subscriptions:
      - {name: issues, rules: [{name: issues, sql: "event LIKE 'issue%'"}]}
      - {name: log}
  - name: triaged
    subscriptions: [{name: mail}]
plugins:
  - {name: triage, source: `+exampleModule(t, "github-triage")+`, queue: hooks/subscriptions/issues}
`)
	p := s.start("serve", "-f", file)
	p.ready()
	body := filepath.Join(example(t, "github-triage"), "testdata", "issues__labeled.payload.json")
	s.must("send", "hooks", "--body-file", body, "--prop", "event=issues")
	s.must("send", "hooks", "--body-file", body, "--prop", "event=push")
	redistest.Eventually(t, "the other topic to get what the plugin published", func() bool {
		return s.counts("triaged/Subscriptions/mail")["ready"].(float64) == 1
	})
	if r := p.end(); r.code != 0 {
		t.Errorf("serve ended with %d: %s", r.code, r.err)
	}
	s.wantCount("hooks/Subscriptions/issues", "total", 0)
	s.wantCount("hooks/Subscriptions/log", "ready", 2)
	s.must("audit")
}

func TestAnUnroutedMessageIsSeen(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(`topics: [{name: events, max_size: 1MiB, subscriptions: [{name: usage, rules: [{name: r, sql: "event LIKE 'usage.%'"}]}]}]`)
	const traceID = "4bf92f3577b34da6a3ce929d0e0e4736"
	send := func(id, event string, more ...string) string {
		return s.text(append([]string{"send", "events", "--id", id, "--prop", "event=" + event, "--prop", "traceparent=00-" + traceID + "-00f067aa0ba902b7-01"}, more...)...)
	}
	if out := send("selected", "usage.api"); strings.Contains(out, "unrouted") {
		t.Errorf("a selected message:\n%s", out)
	}
	send("delayed", "Usage.api", "--delay", "1ms")
	redistest.Eventually(t, "the delayed message is dropped", func() bool { return s.must("topic", "show", "events").lines(t)[0]["unrouted"] == 1.0 })
	for out, want := range map[string]string{
		send("dropped", "Usage.api"):      "no subscription selected it",
		s.text("trace", "dropped"):        "no subscription selected it",
		s.text("trace", "delayed"):        "no subscription selected it",
		s.text("events"):                  "no subscription selected message delayed, the first for ten minutes; its properties: event",
		s.text("topic", "show", "events"): "1048576 bytes",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in:\n%s", want, out)
		}
	}
	wantTrace(t, s, "dropped", "message events | unrouted | no subscription selected it\n")
}
