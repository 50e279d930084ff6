// Package testformat chooses the storage format of a test's namespace, by the variable PARLEY_TEST_FORMAT.
package testformat

import (
	"context"
	"errors"
	"os"
	"testing"

	"parley/broker"
)

// IsLatest reports whether t runs on the latest format, which is the default. The value first stands for the lowest that its settings need.
// The race run sets other, which asks each suite for the format that is not its default.
func IsLatest(t testing.TB) bool {
	t.Helper()
	switch format := os.Getenv("PARLEY_TEST_FORMAT"); format {
	case "", "latest":
		return true
	case "first", "other":
		return false
	default:
		t.Fatalf("PARLEY_TEST_FORMAT is %q: set it to first, latest or other", format)
		return false
	}
}

// Broker is what Set needs of a redisbroker.Broker.
type Broker interface {
	// UpgradeFormat raises the namespace to the latest format.
	UpgradeFormat(ctx context.Context, dryRun bool) ([]broker.Change, error)
}

// Set brings a new namespace to the format of t. The embedded server has no choice.
func Set(t testing.TB, b Broker) {
	t.Helper()
	if !IsLatest(t) {
		return
	}
	if _, err := b.UpgradeFormat(t.Context(), false); err != nil && !errors.Is(err, broker.ErrNotAvailable) {
		t.Fatalf("upgrade the storage format: %v", err)
	}
}
