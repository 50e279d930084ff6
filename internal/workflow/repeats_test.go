package workflow

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

func TestSuspendedRepeatsSetNoTimer(t *testing.T) {
	d := delivery{engine: new(Engine), Delivery: Delivery{Now: time.Now}, journal: newLiveJournal(journal.New("parent")), position: journal.Position{Sent: 1}}
	d.journal.Add(journal.Entry{Kind: journal.KindStart})
	d.journal.Add(journal.Entry{Kind: journal.KindChild, Name: "child"})
	resume := SuspendRepeats()
	_, suspended := d.requestChildren()
	resume()
	if _, resumed := d.requestChildren(); suspended != 0 || resumed == 0 {
		t.Errorf("the parent wakes at %d without repeats and at %d with them; want only the latter", suspended, resumed)
	}
}

func TestARoundOfRequestsEndsWhateverTheNumberOfChildren(t *testing.T) {
	for _, children := range []int{1, requestsPerCommit, requestsPerCommit + 1} {
		j, now := newLiveJournal(journal.New("o")), time.UnixMilli(1)
		j.Add(journal.Entry{Kind: journal.KindStart, Text: "seed"})
		for range children {
			j.Add(journal.Entry{Kind: journal.KindChild, Name: "part", At: 1})
		}
		j.Add(journal.Entry{Kind: journal.KindAwait, Name: "go"})
		j.Seal(len(j.Entries))
		d := &delivery{engine: new(Engine), journal: j, Delivery: Delivery{Unit: &model.Unit{Messages: make([]broker.Message, 1)}, Now: func() time.Time { return now }}}
		for round := range 3 {
			sent, wake := 0, int64(journal.AtOnce)
			for d.seen, d.began = now.UnixMilli(), now; wake <= d.seen && sent <= children; {
				var requests []model.Effect
				requests, wake = d.requestChildren()
				sent += len(requests)
			}
			if sent != children {
				t.Fatalf("round %d sent %d requests to %d children", round, sent, children)
			}
			now = time.UnixMilli(wake)
		}
	}
}
