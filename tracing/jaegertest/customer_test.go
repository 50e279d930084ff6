package jaegertest

import (
	"strings"
	"testing"
)

func TestASearchByCustomerFindsTheDeadLetter(t *testing.T) {
	s := start(t, `
queues: [{name: payments}]
plugins: [{name: customer, source: ROOT/tracing/testdata/customer, queue: payments}]
`)
	customers := []string{"c-16", "c-17", "c-18"}
	for _, customer := range customers {
		s.parley("send", "payments", "--body", customer)
	}
	s.eventually("every attempt's spans", func() bool {
		all := strings.Join(s.trees(), "")
		return strings.Count(all, "process payments") == len(customers) && strings.Count(all, "charge") == len(customers)
	})
	found := s.search(`{"customer": "c-17"}`)
	if len(found) != 1 || !strings.Contains(found[0], "process payments: dead_lettered") || !strings.Contains(found[0], "charge") {
		t.Errorf("the search found %d traces, want that of the dead letter:\n%s", len(found), strings.Join(found, "\n"))
	}
}
