package model

import (
	"testing"

	"parley/internal/testkit/reasons"
)

// TestSystemReasonKnowsAll: each constant of a reason is one of them.
func TestSystemReasonKnowsAll(t *testing.T) {
	found := reasons.Declared(t, ".")
	if len(found) != len(systemReasons) {
		t.Errorf("the files have %d reasons, systemReasons %d", len(found), len(systemReasons))
	}
	for _, reason := range found {
		if !SystemReason(reason) {
			t.Errorf("%s is none of systemReasons", reason)
		}
	}
	if SystemReason("NoPrice") {
		t.Error("a reason of a handler is none of the system")
	}
}
