package cli

import (
	"syscall"
	"testing"
	"time"

	"parley/internal/testkit/tier"
)

// TestRollingRestart replaces both hosts twice while messages arrive. Every message is handled once and in order.
func TestRollingRestart(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	const sessions = 50
	f := &deploying{hostPair: newHostPair(t, sessions, 0)}
	finish := f.keepSending(20 * time.Millisecond)
	for range 2 {
		for i, h := range f.hosts {
			f.await(f.arrived() + 10*sessions)
			f.wantNoRollbacks()
			if err := h.Process.Signal(syscall.SIGTERM); err != nil {
				t.Fatal(err)
			}
			if err := h.Wait(); err != nil {
				t.Fatalf("a host ended with %v: %s", err, f.logs[i])
			}
			f.start(i)
		}
	}
	finish()
	f.s.must("audit")
}
