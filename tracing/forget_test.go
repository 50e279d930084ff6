package tracing

import (
	"fmt"
	"slices"
	"testing"

	"go.opentelemetry.io/otel/attribute"

	"parley/broker"
)

func TestTheSeriesOfDeletedQueuesGo(t *testing.T) {
	m := &metrics{counted: newCounted()}
	count := func(queue string) {
		m.seriesOf(attemptKey{queue: queue, plugin: "p", reason: m.reasons.label(queue, "Custom")}).attempts.Add(1)
	}
	wantSeries := func(want ...string) {
		t.Helper()
		var got []string
		m.attempts.each(func(set attribute.Set, n *counter) {
			queue, _ := set.Value(attr.Destination)
			got = append(got, fmt.Sprint(queue.AsString(), " ", n.Load()))
		})
		if slices.Sort(got); !slices.Equal(got, want) || len(m.process.all) != len(want) || m.reasons.all != len(want) {
			t.Errorf("got %q, %d histograms and %d reasons, want %q", got, len(m.process.all), m.reasons.all, want)
		}
	}
	queues := make([]broker.QueueMeasures, 1)
	queues[0].Name = "kept"
	read := func() { m.forgetDeletedQueues(queues) }
	for _, queue := range []string{"deleted", "kept", "kept/$DeadLetterQueue"} {
		count(queue)
	}
	read()
	wantSeries("deleted 1", "kept 1", "kept/$DeadLetterQueue 1")
	read()
	wantSeries("kept 1", "kept/$DeadLetterQueue 1")
	count("deleted")
	count("kept")
	wantSeries("deleted 1", "kept 2", "kept/$DeadLetterQueue 1")
}
