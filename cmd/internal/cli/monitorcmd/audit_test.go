package monitorcmd

import (
	"testing"

	"parley/broker"
)

func TestAnUnsettledAuditDoesNotClaimAgreement(t *testing.T) {
	got := auditSummary(broker.AuditReport{Queues: 2, Unsettled: []string{"in", "out"}})
	if want := "incomplete: 2 queues, 0 messages, 0 conversations compared; 2 not settled"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
