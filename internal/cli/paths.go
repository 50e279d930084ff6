package cli

import (
	"maps"
	"slices"
)

// sortedKeys gives maps one order, so that the same thing is always printed alike.
func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
