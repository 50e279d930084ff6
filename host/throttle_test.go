package host

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
)

func TestTheThrottleRunsOneAttemptAndDoublesWithEachCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var th throttle
		open := &Result{CircuitOpen: true, Settlement: model.Settlement{Verdict: model.VerdictPostpone}}
		for range 100 {
			th.ended(open, false)
		}
		if counted, _ := th.admit(t.Context(), nil); counted {
			t.Fatal("one burst of open breakers throttles the plugin")
		}
		<-time.After(throttleAfter)
		th.ended(open, false)

		var running atomic.Int64
		results, retired := make(chan *Result), make(chan struct{})
		for range 40 {
			go func() {
				if counted, ok := th.admit(t.Context(), retired); ok {
					running.Add(1)
					res := <-results
					running.Add(-1)
					th.ended(res, counted)
				}
			}()
		}
		failedProbe, commit := &Result{Settlement: open.Settlement}, &Result{}
		for i, step := range []struct {
			running int64
			next    *Result
		}{{1, open}, {1, failedProbe}, {1, commit}, {2, commit}, {4, commit}, {8, commit}} {
			if synctest.Wait(); running.Load() != step.running {
				t.Fatalf("step %d: %d attempts run, want %d", i, running.Load(), step.running)
			}
			results <- step.next
		}
		synctest.Wait()
		close(retired)
		for range 16 {
			results <- commit
		}
		if synctest.Wait(); th.armed.Load() || th.running != 0 || len(th.waiting) != 0 {
			t.Errorf("after recovery: armed %v, %d running, %d waiting", th.armed.Load(), th.running, len(th.waiting))
		}
	})
}
