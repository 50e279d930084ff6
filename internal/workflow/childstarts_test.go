package workflow

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

// oneParent is a JobStore with the workflow "parent".
type oneParent struct{ part model.JournalPart }

func (s *oneParent) ReadJournal(context.Context, string, string, int, bool) (model.JournalPart, error) {
	return s.part, nil
}

func (*oneParent) Job(_ context.Context, _, id, _ string) (broker.Job, error) {
	if id != "parent" {
		return broker.Job{}, broker.ErrUnknownJob
	}
	return broker.Job{ID: id, UID: "1", Version: "old"}, nil
}

func TestSiblingsShareOneReplayOfTheirParent(t *testing.T) {
	t.Parallel()
	const children = 2000
	history := journal.New("parent")
	history.Add(journal.Entry{Kind: journal.KindStart})
	for i := range children {
		history.Add(journal.Entry{Kind: journal.KindChild, Name: "part", Text: "in", Data: []byte(strconv.Itoa(i % 2))})
	}
	store := new(oneParent)
	store.part.Read = [][]byte{history.Seal(len(history.Entries))}
	store.part.Pages, store.part.Position = 1, (&journal.Position{Stamp: history.Stamp}).Encode(history)

	var replays atomic.Int32
	target := Target{Store: store, Queue: "in", Digest: "new", Parents: new(ParentCache)}
	target.Run = func(_ context.Context, _ *model.Unit, call *Call) model.Settlement {
		if replays.Add(1) == 1 {
			return model.Settlement{Verdict: model.VerdictRelease}
		}
		_, _ = call.Next(NewFunctions(0, 0))
		for i := range children {
			_, _ = call.Do(abi.Command{Kind: abi.DoChild, Name: "part", Queue: "in", Data: []byte(strconv.Itoa(i % 2))}, nil)
		}
		return model.Settlement{Verdict: model.VerdictRollback} // it diverges after the starts, so the parent stays
	}
	wouldStart := func(parent string, i int) (bool, error) {
		return target.WouldStart(t.Context(), &broker.Job{ID: history.ChildID(i + 1), ParentQueue: "in", ParentID: parent})
	}
	if _, err := wouldStart("parent", 0); err == nil {
		t.Error("a replay that did not run has given an answer")
	}
	if got, err := wouldStart("evicted", 0); got || err != nil {
		t.Errorf("without its parent: %v, %v", got, err)
	}
	var siblings sync.WaitGroup
	for i := range children {
		siblings.Go(func() {
			if got, err := wouldStart("parent", i); err != nil || got {
				t.Errorf("child %d: %v, %v", i, got, err)
			}
		})
	}
	if siblings.Wait(); replays.Load() != 2 {
		t.Errorf("%d replays, want the interrupted one and one more", replays.Load())
	}
}
