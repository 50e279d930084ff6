package server

import (
	"net/http"
	"strings"
	"testing"

	"parley/admin"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/testkit/redistest"
)

func TestAQueueNamesTheLimitThatHoldsItBack(t *testing.T) {
	t.Parallel()
	const hang = 0
	for _, c := range []struct {
		limit, setting, queue, plugin string
		status                        int
	}{
		{"readers", "max_queue_readers", "", "queue: q", hang},
		{"readers", "max_queue_readers", "", "queue: q, max_queue_readers: 0", 200},
		{"readers", "fairness.max_concurrency", "fairness: {key: tenant, max_concurrency: 2}", "queue: q", hang},
		{"rate", "rate_limit", "rate_limit: {rate: 1/h}", "queue: q", 200},
		{"rate", "fairness.rate", "fairness: {key: tenant, rate: 1/h}", "queue: q", 200},
		{"circuit", "", "", "queue: q", 503},
		{"no_consumer", "plugins", "", "queue: other", 200},
	} {
		t.Run(c.limit+" "+c.setting, func(t *testing.T) {
			t.Parallel()
			config := "queues: [{name: other}, {name: q, " + c.queue + "}]\nplugins: [{name: p, push: {url: \"URL\"}, " + c.plugin + "}]"
			x := newPushRig(t, config, func(string, http.Header) int { return c.status })
			if q, err := admin.New(x.Client()).Queue(t.Context(), "q"); err != nil || q.HeldBack != nil {
				t.Fatalf("an empty queue is held back by %+v, %v", q.HeldBack, err)
			}
			x.send(10, x.messageOf("a"))
			redistest.Eventually(t, "the list of queues to name the limit", func() bool {
				queues, _ := admin.New(x.Client()).Queues(t.Context())
				held := queues[1].HeldBack
				return held != nil && held.Limit == c.limit && held.Setting == c.setting && strings.Contains(held.Detail, c.setting)
			})
			redistest.Eventually(t, "the measures to name it too", func() bool {
				measures, _ := x.broker.Measure(t.Context())
				held := bottleneck.Find(&measures.Queues[1].QueueInfo, measures.Queues[1].Monitors, false)
				return held != nil && held.Limit == c.limit && held.Setting == c.setting
			})
		})
	}
}
