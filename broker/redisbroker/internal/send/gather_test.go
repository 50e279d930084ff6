package send

import (
	"runtime"
	"testing"
	"testing/synctest"
)

// On one processor, and with a clock that stands still, only yielding lets the callers run.
func TestGatherWaitsForTheCallersThatReturn(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	for _, returning := range []int{8, 3, 0} {
		synctest.Test(t, func(t *testing.T) {
			s := &sender{busy: true}
			for range returning {
				go s.submit(&sendJob{})
			}
			s.gather(8, 0, 0)
			if got := s.Waiting(); got != returning {
				t.Errorf("the next call has %d sends, want %d", got, returning)
			}
		})
	}
}
