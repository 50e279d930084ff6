package journal

import (
	"testing"

	"parley/broker"
)

func started() *Journal {
	j := New("o")
	j.Add(Entry{Kind: KindStart, Text: "seed"})
	return j
}

func FuzzPage(f *testing.F) {
	j := started()
	for _, e := range []Entry{
		{Kind: KindAwait, Name: "go"},
		{Kind: KindSignal, Name: "go", Text: "key"},
		{Kind: KindResolved, Command: 1, Number: 2},
		{Kind: KindChild, Name: "part", Text: "kids"},
		{Kind: KindUndo, Name: "refund"},
		{Kind: KindRejected, Command: 2},
		{Kind: KindCancel},
	} {
		j.Add(e)
	}
	f.Add(j.Seal(len(j.Entries)))
	f.Fuzz(func(t *testing.T, stored []byte) {
		j := New("o")
		if continues, err := j.addPage(stored); err != nil || !continues || len(j.Entries) == 0 {
			return
		}
		j.Timeline(&broker.Job{})
		j.WaitsFor()
		j.DueOutcome(1, nil)
		j.Stored, j.Stamp = 0, 0
		again := New("o")
		if _, err := again.addPage(j.Seal(len(j.Entries))); err != nil || len(again.Entries) != len(j.Entries) {
			t.Errorf("%d entries became %d: %v", len(j.Entries), len(again.Entries), err)
		}
	})
}
