package broker

import (
	"context"
	"errors"
	"fmt"
	"testing"
)

func TestExplainSeparatesTheHint(t *testing.T) {
	for _, c := range []struct {
		err                error
		text, detail, hint string
	}{
		{errors.New("plain"), "plain", "plain", ""},
		{ErrName.With("bad"), "InvalidName: bad", "bad", ""},
		{fmt.Errorf("line 2: %w", ErrName.With("bad").WithHint(": run %s", "x")), "line 2: InvalidName: bad: run x", "line 2: bad", "run x"},
		{ErrNoSession.With("none").WithHint(" (send --session)"), "SessionMissing: none", "none", "send --session"},
		{
			ErrNoTrial.With("plugin p"), "NoTrial: no version is on trial: plugin p",
			"no version is on trial: plugin p", "start one with parley plugin deploy --canary 10%",
		},
	} {
		if detail, hint := Explain(c.err); c.err.Error() != c.text || detail != c.detail || hint != c.hint {
			t.Errorf("%q: got %q and %q, want %+v", c.err, detail, hint, c)
		}
	}
}

func TestKindOf(t *testing.T) {
	for err, want := range map[error]ErrorKind{
		nil: "", errors.New("x"): ErrorInternal, context.Canceled: ErrorCanceled, ErrQuota.With("x"): ErrorQuota, ErrHeaderSize: ErrorTooLarge,
		fmt.Errorf("%w: %w", ErrUnknownStored, context.Canceled): ErrorOutcomeUnknown,
	} {
		if got := KindOf(err); got != want {
			t.Errorf("%v: got %q, want %q", err, got, want)
		}
	}
}
