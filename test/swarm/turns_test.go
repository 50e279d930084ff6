package main

import (
	"slices"
	"testing"

	"parley/test/swarm/internal/program"
)

func TestTurnsAreCountedForEachBusySession(t *testing.T) {
	t.Parallel()
	for rounds, want := range map[int]int{128: 0, 129: 1} {
		busy := slices.Repeat([]program.Mark{{Session: "busy-0"}, {Session: "busy-1"}}, rounds)
		if got := turnProblems("q", 64, slices.Concat(busy, []program.Mark{{Session: "quiet-0"}}, busy)); len(got) != want {
			t.Errorf("after %d messages of each: got %q", rounds, got)
		}
	}
}
