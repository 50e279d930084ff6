package tracing

import (
	"fmt"
	"slices"
	"testing"

	"parley/host"
	"parley/internal/model"
)

func TestTheSeriesOfDeletedQueuesGo(t *testing.T) {
	m := &metrics{counted: newCounted()}
	count := func(queue string) {
		m.seriesOf(attemptKey{queue: queue, plugin: "p", reason: m.reasons.label(queue, "Custom")}).attempts.Add(1)
	}
	wantSeries := func(want ...string) {
		t.Helper()
		var got []string
		m.attempts.each(func(s series[*counter]) {
			queue, _ := s.set.Value(attr.Destination)
			got = append(got, fmt.Sprint(queue.AsString(), " ", s.value.Load()))
		})
		if slices.Sort(got); !slices.Equal(got, want) || len(m.process.all) != len(want) || m.reasons.all != len(want) {
			t.Errorf("got %q, %d histograms and %d reasons, want %q", got, len(m.process.all), m.reasons.all, want)
		}
	}
	queues := make([]model.QueueMeasures, 1)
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

func TestDeploysDoNotAddSeriesOfFailedJobsWithoutEnd(t *testing.T) {
	b := setup(t, func(o *PipelineOptions) { o.Prometheus = "127.0.0.1:0" })
	fail := func(queue, digest string) {
		result := failed(model.ReasonTrap, "unreachable")
		s := b.Observer().Attempt(&host.Attempt{Queue: queue, Plugin: "stock", Digest: digest, Number: 1, Unit: &model.Unit{Messages: jobMessage("a")}, Start: epoch})
		s.Ran(&result)
		s.Settled(host.Settled{Consequence: model.DeadLettered})
	}
	fail("quiet", "v0")
	for version := range 20 {
		fail("orders", "pinned")
		fail("orders", fmt.Sprint("v", version))
	}
	wantSamples(t, b, "^parley_jobs_failed_total", "destination_name|parley_plugin_digest", "orders pinned 20",
		"orders v13 1", "orders v14 1", "orders v15 1", "orders v16 1", "orders v17 1", "orders v18 1", "orders v19 1", "quiet v0 1")
}
