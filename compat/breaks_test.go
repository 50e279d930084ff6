//go:build compat

package compat

import (
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
)

// compareNames checks that the current build has every name of one kind that a release has.
func compareNames(t *testing.T, kind string, namesOf func(*testing.T, *build) []string) {
	var (
		mu    sync.Mutex // guards found
		found []string   // once for all releases
	)
	currentNames := func(t *testing.T) []string {
		mu.Lock()
		defer mu.Unlock()
		if found == nil {
			found = namesOf(t, current)
		}
		return found
	}
	eachRelease(t, func(t *testing.T, old *build) {
		was, now := namesOf(t, old), currentNames(t)
		if len(was) < 5 {
			t.Fatalf("found only %q in the release", was)
		}
		wantOnlyKnownBreaks(t, old, kind, slices.DeleteFunc(was, func(name string) bool { return slices.Contains(now, name) }))
	})
}

// wantOnlyKnownBreaks allows no break, except where the first release conflicts with the second.
func wantOnlyKnownBreaks(t *testing.T, old *build, kind string, breaks []string) {
	t.Helper()
	var known []string
	if old == first {
		text, err := os.ReadFile("testdata/conflicts.txt")
		check(t, err)
		for line := range strings.Lines(string(text)) {
			if conflict, ok := strings.CutPrefix(strings.TrimSpace(line), kind+" "); ok {
				known = append(known, conflict)
			}
		}
	}
	slices.Sort(breaks)
	for _, b := range slices.Compact(breaks) {
		if !slices.Contains(known, b) {
			t.Errorf("breaks %s: %s %s", old.name, kind, b)
		}
	}
	for _, k := range known {
		if !slices.Contains(breaks, k) {
			t.Errorf("no longer a conflict: %s %s", kind, k)
		}
	}
}
