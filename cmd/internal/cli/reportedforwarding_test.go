package cli

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// wayOf is where the messages of some queues are, dead or alive, as queue or queue!reason.
func (s cli) wayOf(queues string) string {
	s.t.Helper()
	var at []string
	for q := range strings.FieldsSeq(queues) {
		for range s.must("peek", q).lines(s.t) {
			at = append(at, q)
		}
		for _, sub := range []string{"$DeadLetterQueue", "$Transfer/$DeadLetterQueue"} {
			list := s.run("deadletter", "list", q+"/"+sub)
			if isUnexpected := list.err != "" && !strings.Contains(list.err, "transfer dead letter"); list.code != 0 || isUnexpected {
				s.t.Fatalf("deadletter list %s/%s: exit %d, stderr %q", q, sub, list.code, list.err)
			}
			for _, d := range list.lines(s.t) {
				at = append(at, fmt.Sprint(q, "/", sub, ":", d["reason"]))
			}
		}
	}
	return strings.Join(at, " ")
}

// TestForwardingEnds: chains of queues lost messages a hop too early, put them where nobody looked, and circles never ended. Here four hops are made, the fifth leads to
// the dead-letter queue where the message is, and each message is in one place.
func TestForwardingEnds(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	s := newCLI(t)
	s.apply(`
queues:
  - {name: a, forward_to: b}
  - {name: b, forward_to: c}
  - {name: c, forward_to: d}
  - {name: d, forward_to: e}
  - {name: e}
  - {name: x, forward_to: y}
  - {name: y, forward_to: x}
  - {name: small, max_size: 10, max_message_size: 10}
  - {name: off}
  - {name: gone}
  - {name: to-small, forward_to: small}
  - {name: to-off, forward_to: off}
  - {name: to-gone, forward_to: gone}
`)
	const chain = "a b c d e f"
	s.must("send", "a", "--body", "four hops")
	if got := s.wayOf("a b c d e"); got != "e" {
		t.Errorf("after four hops it is in %s", got)
	}
	s.must("queue", "purge", "e", "--yes")
	s.apply("queues: [{name: e, forward_to: f}, {name: f}]\n")
	s.must("send", "a", "--body", "five hops")
	if got := s.wayOf(chain); got != "e/$DeadLetterQueue:MaxTransferHopCountExceeded" {
		t.Errorf("after five hops it is in %s", got)
	}
	s.must("send", "x", "--body", "round")
	if got := s.wayOf("x y"); got != "x/$DeadLetterQueue:MaxTransferHopCountExceeded" {
		t.Errorf("the circle ends in %s", got)
	}
	s.must("queue", "disable", "off")
	s.must("queue", "delete", "gone", "--yes")
	for to, reason := range map[string]string{"small": "QuotaExceeded", "off": "Disabled", "gone": "NotFound"} {
		s.must("send", "to-"+to, "--body", "more than ten bytes")
		if got := s.wayOf("to-" + to); got != "to-"+to+"/$DeadLetterQueue:ForwardDestination"+reason {
			t.Errorf("what %s does not take is in %s", to, got)
		}
	}
	s.wantCount("small", "total", 0)
	s.must("audit")
}

// TestWhatAHandlerSendsInVain: what a handler sent to a queue that did not take it was in a place that nobody had written down. Here it is a transfer dead letter of the queue
// that the handler works for.
func TestWhatAHandlerSendsInVain(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newCLI(t)
	s.witness()
	s.must("queue", "disable", "out")
	s.must("send", "in", "--type", "order", "--body", `{"qty":1}`)
	redistest.Eventually(t, "the order to be handled", func() bool { return s.counts("in")["transfer_dead_letter"] == 1.0 })
	if got := s.wayOf("in out"); got != "in/$Transfer/$DeadLetterQueue:ForwardDestinationDisabled" {
		t.Errorf("it is in %s", got)
	}
	if list := s.text("queue", "list"); !strings.Contains(list, "\nin: 1 transfer dead letter; parley deadletter list 'in/$Transfer/$DeadLetterQueue'\n") {
		t.Errorf("the list has no note about it:\n%s", list)
	}
	for line, isNamed := range map[string]bool{"list in": true, "groups in": true, "list in/$Transfer/$DeadLetterQueue": false, "list out": false} {
		if r := s.run(strings.Fields("deadletter " + line)...); r.code != 0 || strings.Contains(r.err, "1 transfer dead letter") != isNamed {
			t.Errorf("deadletter %s warns %q", line, r.err)
		}
	}
	s.must("audit")
}
