package console

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
)

func TestQueuePageListsTheLargestKeys(t *testing.T) {
	t.Parallel()
	s := withQueues(t)
	q := broker.DefaultQueue("jobs", false)
	q.RateLimit = broker.RateLimit{Rate: broker.Rate{Count: 50, Per: time.Second}, Burst: 1}
	q.Fairness = broker.Fairness{Key: "tenant", MaxConcurrency: 5, Rate: broker.Rate{Count: 100, Per: time.Minute}, Burst: 1}
	_, err := s.broker.Apply(s.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
	s.ok(err)
	for _, properties := range []map[string]string{{"tenant": markup}, {"tenant": markup}, nil} {
		_, err := s.admin.Client().Send(s.ctx, "jobs", api.Outgoing{Properties: properties})
		s.ok(err)
	}
	page := s.login(api.RoleManage).get("queue?name=jobs").want(http.StatusOK, "2 keys with a backlog", markup, "messages without the property",
		"Deliveries are limited to 50/s and 100/m per key and 5 in flight per key")
	if strings.Contains(page.body, "<xss") {
		t.Error("a key became markup")
	}
}
