package main

import (
	"os"
	"strings"
	"testing"
)

func TestEachExcuseQuotesTheGuarantees(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/concepts/guarantees.md")
	if err != nil {
		t.Fatal(err)
	}
	unwrapped := strings.Join(strings.Fields(string(page)), " ")
	for _, e := range allExcuses {
		if !strings.HasSuffix(e.sentence, ".") || !strings.Contains(unwrapped, " "+e.sentence) {
			t.Errorf("the excuse %s quotes %q, which is no sentence of guarantees.md", e.name, e.sentence)
		}
	}
}

func TestExcusesAreCountedOncePerSubject(t *testing.T) {
	t.Parallel()
	var used usedExcuses
	for _, subject := range []string{"p1", "p2", "p1"} {
		used.excused(purgedQueue, subject)
	}
	if used.excused(deletedQueue.onlyIf(false), "p3") {
		t.Error("an excuse that does not apply is accepted")
	}
	if got, want := strings.TrimSpace(used.excuseCounts()), "excused: purge 2"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
