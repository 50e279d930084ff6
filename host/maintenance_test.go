package host

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestMaintenanceRunsOnceASecondOrWhenDue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, one(PluginConfig{Runner: &fakeRunner{}}))
		time.Sleep(10 * time.Second)
		if got := b.count("keep"); got < 9 || got > 12 {
			t.Errorf("passes in 10 s: got %d, want about 10", got)
		}
		time.Sleep(100 * time.Millisecond)
		before := b.count("keep")
		r.host.maintenance.dueAt(time.Now().Add(50 * time.Millisecond))
		time.Sleep(49 * time.Millisecond)
		synctest.Wait()
		if got := b.count("keep"); got != before {
			t.Errorf("a pass %d before it was due", got-before)
		}
		time.Sleep(2 * time.Millisecond)
		if got := b.count("keep"); got != before+1 {
			t.Errorf("passes at the due time: got %d, want 1", got-before)
		}
	})
}

func TestMaintenanceDoesNotSpinOnASkewedClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		start(t, b, one(PluginConfig{Runner: &fakeRunner{}}))
		b.mu.Lock()
		b.keepNext = time.Now().Add(-10 * time.Minute) // due by this clock, not by the broker's
		b.mu.Unlock()
		time.Sleep(10 * time.Second)
		before := b.count("keep")
		time.Sleep(60 * time.Second)
		if got := b.count("keep") - before; got > 62 {
			t.Errorf("passes in 60 s: got %d, want at most one a second", got)
		}
	})
}

// TestAReaderThatSleepsHearsOfWhatIsReady: the wake-up is lost, and the reader would close before it looks.
func TestAReaderThatSleepsHearsOfWhatIsReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, func(c *Config) {
			one(PluginConfig{Runner: &fakeRunner{}})(c)
			c.PollInterval, c.IdleTimeout = time.Hour, 2*maintenanceInterval
		})
		b.send("q", "", 1)
		r.until(time.Second, "the first message is done", func() bool { return len(b.done("q")) == 1 })
		b.mu.Lock()
		b.deaf, b.promoted = true, []string{"q"}
		b.mu.Unlock()
		b.send("q", "", 1)
		r.until(2*maintenanceInterval, "the second is", func() bool { return len(b.done("q")) == 2 })
	})
}

func TestMaintenanceReportsAndBacksOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		o := &spyObserver{}
		r := start(t, b, func(c *Config) {
			one(PluginConfig{Runner: &fakeRunner{}})(c)
			c.Observer = o
		})
		b.mu.Lock()
		b.dead = []model.DeadAttempt{{Queue: "q", Reader: "x", Message: broker.Message{MessageID: "m1"}}}
		b.mu.Unlock()
		time.Sleep(2 * time.Second)
		if got := o.all(); !slices.Equal(got, []string{"died m1"}) {
			t.Errorf("observed: got %v, want the dead attempt", got)
		}
		if got := r.log.count("attempts were lost: their host died or their lock expired"); got != 1 {
			t.Errorf("lines: got %d, want 1", got)
		}
		b.mu.Lock()
		b.fail = func(op, _ string) error {
			if op == "keep" {
				return errors.New("EOF")
			}
			return nil
		}
		before := b.calls["keep"]
		b.mu.Unlock()
		time.Sleep(20 * time.Second)
		if got := b.count("keep") - before; got < 5 || got > 25 {
			t.Errorf("failing passes in 20 s: got %d, want 5 to 25", got)
		}
		if got := r.log.count("maintenance failed"); got > 21 {
			t.Errorf("lines in 20 s: got %d, want at most one a second", got)
		}
	})
}
