// Package tier lets a test opt out of a test run. A test without a marker runs in make test and under the race detector.
package tier

import (
	"strings"
	"testing"
)

// Slow moves a test from make test, which passes -short, to make check. Use it for a test that takes more than about two CPU-seconds or
// needs a program other than Go, gcc and Redis. The race run still includes the test.
//
// Call it in the body of a top-level test function: .ci/select finds the test by that line.
func Slow(t *testing.T) {
	t.Helper()
	if testing.Short() && !race {
		t.Skip("slow: runs without -short")
	}
}

// Matrix moves a test to make matrix. Use it for a random search, for a repeat of other tests on another server or at a larger size,
// or for a test of about a CPU-minute that cannot be made cheaper. Call it where you would call Slow.
func Matrix(t *testing.T) {
	t.Helper()
	Slow(t)
}

// NoRace leaves a test out of the race run. Use it only for an expensive test of sequential code, or of code that cheaper tests
// already run concurrently.
func NoRace(t *testing.T) {
	t.Helper()
	if race {
		t.Skip("runs without -race")
	}
}

// NoRaceIfEmbedded is NoRace for the subtest named embedded of a test that runs on both servers. The race detector makes the embedded
// server's Lua interpreter several times slower, and the subtest on the real server makes the same calls.
func NoRaceIfEmbedded(t *testing.T) {
	t.Helper()
	if strings.Contains(t.Name(), "/embedded") {
		NoRace(t)
	}
}
