package workflow

import (
	"testing"

	"parley/internal/model"
	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

func TestTheCommitThatReadsAnErrorRepeatsIt(t *testing.T) {
	const name = abi.DialogPrefix + "1:stock"
	j := newLiveJournal(journal.New("o"))
	for _, e := range []journal.Entry{
		{Kind: journal.KindStart},
		{Kind: journal.KindStep, Name: name, Data: []byte("{}")},
		{Kind: journal.KindResolved, Command: 1},
		{Kind: journal.KindAwait, Name: name},
		{Kind: journal.KindSignal, Name: name, Data: journal.ErrorReply(127, "poison")},
	} {
		j.Add(e)
	}
	j.Seal(len(j.Entries))
	outcome, _ := j.DueOutcome(0, nil)
	j.Add(outcome)
	effects := (&delivery{engine: new(Engine), journal: j}).dialogEffects()
	if len(effects) != 1 || effects[0].Kind != model.EffectEnd || effects[0].Code != 127 {
		t.Errorf("got %+v", effects)
	}
}
