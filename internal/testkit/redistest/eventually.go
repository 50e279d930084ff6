package redistest

import (
	"testing"
	"time"
)

// EventuallyTimeout is how long [Eventually] waits: long, since it only passes where a test fails, and a machine may be busy.
const EventuallyTimeout = time.Minute

// Eventually polls until holds returns true, and fails the test, naming what it
// waited for, when it does not within [EventuallyTimeout]. It is for states that
// give no signal; where there is one, wait for that.
func Eventually(t testing.TB, what string, holds func() bool) {
	t.Helper()
	for began := time.Now(); !holds(); {
		waited := time.Since(began)
		if waited > EventuallyTimeout {
			t.Fatalf("waited %v for %s", EventuallyTimeout, what)
		}
		<-time.After(min(max(waited/20, 5*time.Millisecond), 50*time.Millisecond)) // a poll can be a whole command, so a long wait backs off
	}
}
