package server

import (
	"net/http"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestASearchWithoutTimeClaimsNothing(t *testing.T) {
	t.Parallel()
	x, now := newPushRig(t, "queues: [{name: q}]", func(string, http.Header) int { return http.StatusOK }), time.Now()
	busy := broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: "q"}, At: now, Oldest: now.Add(-time.Hour), Open: 1, Counts: broker.Counts{Locked: 1}}
	for _, hasTime := range []bool{false, true} {
		queues, deadline := []model.QueueMeasures{{QueueInfo: busy}}, time.Time{}
		if hasTime {
			deadline = now.Add(time.Hour)
		}
		if err := x.searchQueues(t.Context(), queues, deadline); err != nil {
			t.Fatal(err)
		}
		if q := &queues[0]; (q.IsStalled != nil) != hasTime || (q.UnansweredRequests != nil) != hasTime {
			t.Errorf("with time %v: stalled %v, unanswered %v", hasTime, q.IsStalled, q.UnansweredRequests)
		}
	}
}
