package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// TestPM_3_real_failures lets a module fail in each of its ways, through a host and on the real server: every one counts, and the
// fifth turns its queue OFF with its own reason.
func TestPM_3_real_failures(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	module, err := filepath.Abs(filepath.Join("..", "..", "..", "host", "guest", "testdata", "trouble.wasm"))
	if err != nil {
		t.Fatal(err)
	}
	const long = "30s" // no other limit may be reached before the one that is meant
	ways := []struct{ letter, reason, time string }{
		{"u", model.ReasonTrap, long},
		{"l", model.ReasonDeadlineExceeded, "50ms"},
		{"r", model.ReasonStackOverflow, long},
		{"g", model.ReasonMemoryLimit, long},
		{"e", model.ReasonEffectLimit, long},
		{"h", model.ReasonHostCallLimit, long},
		{"3", model.ReasonHandlerError, long},
	}
	var queues, services, plugins strings.Builder
	for i, w := range ways {
		fmt.Fprintf(&queues, "  - {name: q%d}\n", i)
		fmt.Fprintf(&services, "  - {name: //t/S%d, queue: q%d}\n", i, i)
		fmt.Fprintf(&plugins, "  - {name: p%d, source: %s, queue: q%d, limits: {time: %s, memory: 1MiB, host_calls: 100000}}\n", i, module, i, w.time)
	}
	queues.WriteString("  - {name: triaged}\n") // where the module sends to
	file := writeFile(t, "f.yaml", "queues:\n"+queues.String()+"services:\n"+services.String()+"plugins:\n"+plugins.String())
	s.must("apply", "-f", file)
	for i, w := range ways {
		s.must("send", fmt.Sprint("q", i), "--body", w.letter)
	}
	p := s.start("serve", "-f", file)
	p.ready()
	for i, w := range ways {
		q := fmt.Sprint("q", i)
		redistest.Eventually(t, q+" to be OFF: "+w.reason, func() bool { return s.must("queue", "show", q).object(t)["status"] == "off" })
		m := s.must("peek", q).lines(t)
		if len(m) != 1 || m[0]["delivery_count"] != 5.0 || !strings.HasPrefix(fmt.Sprint(m[0]["last_error"]), w.reason+": ") {
			t.Errorf("%s: on the queue: %v", w.reason, m)
			continue
		}
		history, _ := m[0]["attempt_history"].([]any)
		if len(history) != 5 {
			t.Errorf("%s: the history is %v", w.reason, history)
			continue
		}
		if last := history[4].(map[string]any); last["outcome"] != w.reason || last["host"] == "" || len(fmt.Sprint(last["sha256"])) != 64 {
			t.Errorf("%s: the last attempt is %v", w.reason, last)
		}
	}
	switched := map[any]int{}
	for _, e := range s.must("events").lines(t) {
		if e["type"] == "queue_disabled" {
			switched[e["queue"]]++
		}
	}
	if len(switched) != len(ways) {
		t.Errorf("events queue_disabled by queue: %v", switched)
	}
	for q, n := range switched {
		if n != 1 {
			t.Errorf("queue %v: %d events", q, n)
		}
	}
	s.must("audit")
}
