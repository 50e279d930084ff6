package journal

import (
	"testing"

	"parley/sdk/abi"
)

func TestASendDoesNotPassOneThatWaitsForABackoff(t *testing.T) {
	send, j := Entry{Kind: KindStep, Name: abi.DialogPrefix + "1:stock", Data: []byte("{}")}, New("o")
	for _, e := range []Entry{
		{Kind: KindStart}, {Kind: KindStep, Name: "failing"}, send, {Kind: KindSleep}, {Kind: KindResolved, Command: 3}, send, {Kind: KindStep, Name: "free"},
	} {
		j.Add(e)
	}
	if next := j.untriedStep(1); next != 5 {
		t.Errorf("call %d is next, want 5", next)
	}
}
