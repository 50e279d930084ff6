package brokertest

import (
	"slices"

	"parley/broker"
	"parley/broker/internal/invariant"
)

// Violations checks a snapshot against the invariants that audit uses, and returns one line per violation.
func Violations(snap broker.Snapshot) []string {
	var found []string
	for _, d := range invariant.Check(snap) {
		found = append(found, d.String())
	}
	slices.Sort(found)
	return found
}

func rowName(m broker.StoredMessage) string { return invariant.RowName(&m) }
