package cli

import (
	"testing"

	"parley/internal/testkit/redistest"
)

// TestTraceShowsTheSendersTraceID without an exporter: for a waiting message, a dead letter, and a message that is gone after a failure.
func TestTraceShowsTheSendersTraceID(t *testing.T) {
	t.Parallel()
	const id = "4bf92f3577b34da6a3ce929d0e0e4736"
	d := trials(t, moody(t))
	d.apply("queues: [{name: idle}]")
	send := func(queue, message, body string) {
		d.must("send", queue, "--id", message, "--body", body, "--prop", "traceparent=00-"+id+"-00f067aa0ba902b7-01")
	}
	want := func(message string, lines int) {
		t.Helper()
		redistest.Eventually(t, "the steps of "+message, func() bool { return len(d.run("trace", message).lines(t)) == lines })
		for _, line := range d.must("trace", message).lines(t) {
			if line["trace_id"] != id {
				t.Errorf("%s: %v", message, line)
			}
		}
	}
	send("idle", "waiting", "x")
	want("waiting", 1)
	send("q", "failing", "u")
	want("failing", 2)
	redistest.Eventually(t, "the step to be stored", func() bool { return d.must("trace", "failing").lines(t)[1]["plugin"] == "shop" })
	want("failing", 2)
	d.must("deadletter", "purge", "q", "--yes")
	want("failing", 2)
	want(id, 3) // both messages
}
