package main

import (
	"os"
	"strings"
	"testing"
	"time"
)

func TestEachExcuseQuotesTheGuarantees(t *testing.T) {
	t.Parallel()
	var unwrapped string
	for _, name := range []string{"concepts/guarantees.md", "concepts/batches.md", "internals/recovery-rules.md", "internals/workflow-rules.md"} {
		page, err := os.ReadFile("../../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		unwrapped += strings.Join(strings.Fields(string(page)), " ") + "\n"
	}
	for _, e := range allExcuses {
		if !strings.HasSuffix(e.sentence, ".") || !strings.Contains(unwrapped, " "+e.sentence) {
			t.Errorf("the excuse %s quotes %q, which is no sentence of those pages", e.name, e.sentence)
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

func TestADeletedQueueIsAbsentUntilTheNextApply(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	h := &history{events: []event{
		{verb: "apply", begin: at(1), end: at(2), answer: accepted},
		{verb: deleteQueue, subject: "q", begin: at(3), end: at(4), answer: accepted},
		{verb: deleteQueue, subject: "kept", begin: at(3), end: at(4), answer: rejected},
		{verb: "apply", begin: at(6), end: at(8), answer: accepted},
	}}
	for second, want := range map[int64]bool{5: true, 7: true, 9: false} {
		if h.mayBeAbsentBetween("q", at(second), time.Time{}) != want || h.mayBeAbsentBetween("kept", at(second), time.Time{}) {
			t.Errorf("second %d: want q absent: %t, and the other queue present", second, want)
		}
	}
	if h.mayBeAbsentBetween("q", at(1), at(2)) || !h.mayBeAbsentBetween("q", at(1), at(4)) {
		t.Error("want q present until its deletion begins, and absent then")
	}
}
