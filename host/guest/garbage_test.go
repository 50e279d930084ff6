package guest

import (
	"testing"

	"parley/internal/model"
)

func TestAnInstanceKeepsWhatAnAttemptHasLoaded(t *testing.T) {
	t.Parallel()
	for _, limit := range []int64{0, 128 << 20} {
		p := load(t, goGuest(t, "testdata/stateful"), Options{Limits: Limits{Memory: limit}})
		wantCommit(t, attemptOf(t, p, "load"))
		wantCommit(t, attemptOf(t, p, "load"))
		wantRollback(t, attemptOf(t, p, "fail"), model.ReasonHandlerError, "attempt 3 failed")
	}
}
