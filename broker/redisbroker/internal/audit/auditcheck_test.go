package audit

import (
	"testing"

	"parley/broker/internal/invariant"
)

// What audit can find, repair can mend, but for a queue of which nothing is left.
func TestEachRuleOfAuditIsMended(t *testing.T) {
	for _, r := range invariant.Rules() {
		if found := !r.Whole && r != invariant.Stored; found != (len(mends[r]) > 0) {
			t.Errorf("%q: audit finds it: %v, steps that mend it: %v", r.Words, found, mends[r])
		}
	}
}
