package workflow

import (
	"testing"

	"parley/internal/workflow/journal"
	"parley/sdk/abi"
)

func TestOlderSDKsGetNeitherTypeNorCause(t *testing.T) {
	for _, e := range []journal.Entry{
		{Kind: journal.KindResolved, Name: journal.TextResult, Data: []byte("12")},
		{Kind: journal.KindRejected, Name: `{"name":"CardError"}`, Text: abi.RejectStep, Data: []byte("no funds")},
	} {
		for _, asked := range []bool{false, true} {
			next := abi.Instruction{Text: e.Text, Data: e.Data}
			(&function{typed: asked}).addType(&next, &e)
			if changed := next.Text != e.Text || string(next.Data) != string(e.Data); changed != asked {
				t.Errorf("asked %v: got %q and %q", asked, next.Text, next.Data)
			}
		}
	}
}
