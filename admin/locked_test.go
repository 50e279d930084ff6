package admin

import (
	"errors"
	"testing"

	"parley/broker"
)

func TestRetryWhileLocked(t *testing.T) {
	tries := 0
	err := retryWhileLocked(t.Context(), func() error {
		if tries++; tries < 3 {
			return broker.ErrMessageHeld.With("for the test")
		}
		return nil
	})
	if err != nil || tries != 3 {
		t.Errorf("%d tries ended with %v", tries, err)
	}
	other := errors.New("another")
	if err := retryWhileLocked(t.Context(), func() error { tries++; return other }); !errors.Is(err, other) || tries != 4 {
		t.Errorf("another error was tried %d times and ended with %v", tries-3, err)
	}
}
