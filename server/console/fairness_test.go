package console

import (
	"net/http"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
)

func TestQueuePageListsTheLargestKeys(t *testing.T) {
	s := withQueues(t)
	q := broker.DefaultQueue("jobs", false)
	q.Fairness.Key = "tenant"
	_, err := s.broker.Apply(s.ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
	s.ok(err)
	for _, properties := range []map[string]string{{"tenant": markup}, {"tenant": markup}, nil} {
		_, err := s.admin.Client().Send(s.ctx, "jobs", api.Outgoing{Properties: properties})
		s.ok(err)
	}
	page := s.login(api.RoleManage).get("queue?name=jobs").want(http.StatusOK, "2 keys with a backlog", markup, "messages without the property")
	if strings.Contains(page.body, "<xss") {
		t.Error("a key became markup")
	}
}
