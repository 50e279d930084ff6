package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// told are the lines of trace without what differs from run to run.
func told(t *testing.T, r result) string {
	t.Helper()
	var b strings.Builder
	for _, l := range r.lines(t) {
		fmt.Fprintf(&b, "%s%v %v", strings.Repeat("  ", int(l["depth"].(float64))), l["step"], l["queue"])
		for _, name := range []string{"outcome", "status", "text", "command"} {
			if l[name] != "" {
				fmt.Fprintf(&b, " | %v", l[name])
			}
		}
		b.WriteString("\n")
	}
	return b.String()
}

// wantTrace waits until trace tells this of an id.
func wantTrace(t *testing.T, s cli, id, want string) {
	t.Helper()
	got := ""
	defer func() {
		if d := cmp.Diff(want, got); d != "" {
			t.Errorf("%s (-want +got):\n%s", id, d)
		}
	}()
	redistest.Eventually(t, "the life of "+id, func() bool { got = told(t, s.run("trace", id)); return got == want })
}

// TestTraceWithoutACollector: failures are kept always, and found by the id of the message, also behind the last attempt.
func TestTraceWithoutACollector(t *testing.T) {
	tier.Slow(t)
	s := newCLI(t)
	p := serveActs(t, s, "1m", "30s")
	s.must("send", "soon", "--id", "m1", "--body", "once")
	s.must("send", "last", "--id", "m2", "--body", "error")
	s.must("send", "sink", "--id", "m3", "--body", "x")
	for id, want := range map[string]string{
		"m1": "message soon | committed\n  attempt soon | rolled_back | HandlerError: not yet\n  attempt soon | committed\n",
		"m2": "message last | dead | MaxDeliveryCountExceeded: the message could not be consumed after 1 delivery attempts | parley deadletter resubmit last 1\n" +
			"  attempt last | dead_lettered | HandlerError: the body says so\n",
		"m3": "message sink | ready | parley message show sink 1\n",
	} {
		wantTrace(t, s, id, want)
	}
	s.must("apply", "-f", writeFile(t, "detour.yaml", "queues: [{name: detour, forward_to: last}]"))
	s.must("send", "detour", "--id", "m4", "--body", "error")
	const dead = "message last | dead | MaxDeliveryCountExceeded: the message could not be consumed after 1 delivery attempts | parley deadletter resubmit last "
	const attempt = "  attempt last | dead_lettered | HandlerError: the body says so\n"
	wantTrace(t, s, "m4", dead+"2\n  forward last\n"+attempt)
	s.must("deadletter", "resubmit", "last", "2")
	wantTrace(t, s, "m4", dead+"3\n  forward last\n"+attempt+"  resubmit last\n"+attempt)
	s.refused(4, []string{"trace", "nobody"}, "nothing is known of nobody")
	if r := p.end(); r.code != 0 {
		t.Errorf("serve ended with %d: %s", r.code, r.err)
	}
}

// TestTraceOfSampledMessages: with a sampler, and no collector, all that came of a message is kept.
func TestTraceOfSampledMessages(t *testing.T) {
	tier.Slow(t)
	t.Setenv("OTEL_TRACES_SAMPLER", "always_on")
	s := newCLI(t)
	p := serveActs(t, s, "1m", "30s")
	s.must("send", "acts", "--id", "m1", "--body", "send last error")
	s.must("send", "acts", "--id", "m2", "--body", "send sink x")
	want := map[string]string{
		"m1": `send acts
  message acts | committed
    attempt acts | committed
      send last
        message last | dead | MaxDeliveryCountExceeded: the message could not be consumed after 1 delivery attempts | parley deadletter resubmit last 1
          attempt last | dead_lettered | HandlerError: the body says so
`,
		"m2": `send acts
  message acts | committed
    attempt acts | committed
      send sink
        message sink | ready | parley message show sink 1
`,
	}
	for id := range want {
		wantTrace(t, s, id, want[id])
		wantTrace(t, s, s.must("trace", id).lines(t)[0]["trace_id"].(string), want[id])
	}
	if r := p.end(); r.code != 0 {
		t.Errorf("serve ended with %d: %s", r.code, r.err)
	}
}
