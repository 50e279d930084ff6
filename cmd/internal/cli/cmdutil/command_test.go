package cmdutil

import (
	"testing"

	"parley/broker"
)

func TestUsagefDoesNotRepeatThePrefix(t *testing.T) {
	const want = "InvalidValue: --module: the build failed"
	got := Usagef("%s: %v", "--module", broker.ErrInvalid.With("the build failed")).Error()
	if got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
