package workflow

import (
	"testing"

	"parley/sdk/abi"
)

func TestOlderSDKsGetNeitherTypeNorCause(t *testing.T) {
	for _, e := range []entry{
		{kind: kindResolved, name: textResult, data: []byte("12")},
		{kind: kindRejected, name: `{"name":"CardError"}`, text: abi.RejectStep, data: []byte("no funds")},
	} {
		for _, asked := range []bool{false, true} {
			next := abi.Instruction{Text: e.text, Data: e.data}
			(&function{typed: asked}).addType(&next, &e)
			if changed := next.Text != e.text || string(next.Data) != string(e.data); changed != asked {
				t.Errorf("asked %v: got %q and %q", asked, next.Text, next.Data)
			}
		}
	}
}
