package joboutput

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"parley/broker"
)

func TestAnUnansweredAppendIsRepeatedUnchanged(t *testing.T) {
	t.Parallel()
	var calls []string
	failed := make(chan struct{})
	w := NewWriter(t.Context(), func(_ context.Context, next broker.JobAppend) error {
		if calls = append(calls, fmt.Sprintf("%d %s", next.Sequence, next.Chunk)); len(calls) == 1 {
			close(failed)
			return broker.ErrUnreachable
		}
		if next.Sequence == 2 {
			return broker.ErrLockLost
		}
		return nil
	})
	w.Append([]byte("one"))
	<-failed
	w.Append([]byte("two"))
	err := w.Close(t.Context(), broker.JobAppend{})
	if !errors.Is(err, broker.ErrLockLost) || !slices.Equal(calls, []string{"1 one", "1 one", "2 two"}) {
		t.Errorf("Close returned %v after %q", err, calls)
	}
}
