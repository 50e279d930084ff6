package sdk

import (
	"errors"
	"reflect"
	"testing"

	"parley/sdk/abi"
)

func TestFakeRecordsTheResultAndProgressOfAJob(t *testing.T) {
	out := dialog().Run(func(u *Unit) error {
		if err := u.Progress(make([]byte, maxProgress+1)); !errors.Is(err, abi.ErrTooLarge) {
			t.Errorf("oversized progress: %v", err)
		}
		return errors.Join(u.Progress([]byte("50")), u.SetResult([]byte("done")))
	})
	if !reflect.DeepEqual(out.Progress, []string{"50"}) || !reflect.DeepEqual(out.Effects, []Effect{{Kind: EffectJobResult, Value: []byte("done")}}) {
		t.Errorf("got %+v", out)
	}
}
