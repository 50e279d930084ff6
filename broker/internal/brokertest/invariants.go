package brokertest

import (
	"slices"

	"parley/broker/internal/brokertest/wholecheck"
	"parley/broker/internal/invariant"
	"parley/internal/model"
)

// Violations checks a snapshot against the invariants that audit uses, and returns one line per violation.
func Violations(snap model.Snapshot) []string {
	var found []string
	for _, d := range wholecheck.Check(snap) {
		found = append(found, d.String())
	}
	slices.Sort(found)
	return found
}

func rowName(m model.StoredMessage) string { return invariant.RowName(&m) }
