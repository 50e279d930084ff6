package host

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestLongHandlersKeepTheirLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, one(PluginConfig{Runner: &fakeRunner{handle: sleeps(5 * time.Minute)}}))
		b.send("q", "", 4)
		r.until(6*time.Minute, "all done", func() bool { return len(b.done("q")) == 4 })
		if got := r.info("q").LeaseLosses; got != 0 {
			t.Errorf("lease losses: got %d, want 0", got)
		}
		if got := b.count("renew"); got == 0 || got > 200 {
			t.Errorf("renewals in 5 minutes by two readers: got %d, want about 2 × 75", got)
		}
	})
}

func TestLostLeaseStopsGuestsAndReopens(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		var cause error
		first := true
		f := &fakeRunner{handle: func(ctx context.Context, _ *Invocation) model.Settlement {
			if !first {
				return model.Settlement{}
			}
			first = false
			<-ctx.Done()
			cause = context.Cause(ctx)
			return model.Settlement{} // it believes it has succeeded
		}}
		o := &spyObserver{}
		r := start(t, b, func(c *Config) {
			one(PluginConfig{Runner: f, MaxReaders: 1})(c)
			c.Observer = o
		})
		b.send("q", "", 1)
		synctest.Wait()
		b.mu.Lock()
		b.fail = func(op, _ string) error { // a partition
			if op == "renew" || op == "turn" {
				return errors.New("i/o timeout")
			}
			return nil
		}
		b.mu.Unlock()
		time.Sleep(3 * model.DefaultLease)
		b.mu.Lock()
		b.fail = nil
		b.mu.Unlock()
		r.until(10*time.Second, "the next reader has done it", func() bool { return len(b.done("q")) == 1 })
		if got := r.info("q").LeaseLosses; got != 1 {
			t.Errorf("lease losses: got %d, want 1", got)
		}
		if !errors.Is(cause, broker.ErrLockLost) {
			t.Errorf("cause of the guest's end: got %v, want ErrLockLost", cause)
		}
		r.halt()
		want := []string{"attempt 1", "attempt 2", "died q-1", "lease lost 1", "ran", "ran", "settled 0", "settled 6"}
		if got := slices.Sorted(slices.Values(o.all())); !slices.Equal(got, want) {
			t.Errorf("observed: got %v, want %v", got, want)
		}
	})
}

func TestErrorsBackOffAndSayLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		f := &fakeRunner{}
		var at []time.Time
		r := start(t, b, one(PluginConfig{Runner: f}))
		b.mu.Lock()
		b.fail = func(op, _ string) error {
			if op == "open" {
				at = append(at, time.Now())
				return broker.ErrUnreachable
			}
			return nil
		}
		b.mu.Unlock()
		b.send("q", "", 1)
		time.Sleep(30 * time.Second)
		b.mu.Lock()
		b.fail = nil
		b.mu.Unlock()
		for i := 1; i < len(at); i++ {
			if d := at[i].Sub(at[i-1]); d < backoffFirst {
				t.Errorf("pause %d: got %v, want at least %v", i, d, backoffFirst)
			}
		}
		if got := r.log.count("failed to open a reader"); got == 0 || got > 31 {
			t.Errorf("lines in 30 s: got %d, want 1 to 31", got)
		}
		if got := r.info("q").LastError; got == "" {
			t.Error("the monitor shows no error")
		}
		r.until(5*time.Second, "delivery is back", func() bool { return len(b.done("q")) == 1 })
		if got := r.info("q").LastError; got != "" {
			t.Errorf("error after recovery: got %q, want none", got)
		}
	})
}

func TestErrorsInTurnsReopen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		f := &fakeRunner{handle: sleeps(time.Millisecond)}
		n := 0
		b.fail = func(op, _ string) error {
			if op != "turn" {
				return nil
			}
			if n++; n%7 == 3 {
				return errors.New("EOF")
			}
			return nil
		}
		r := start(t, b, one(PluginConfig{Runner: f}))
		b.send("q", "", 100)
		r.until(10*time.Minute, "all done", func() bool { return len(b.done("q")) == 100 })
	})
}

func TestAMissingQueueIsRestored(t *testing.T) { // a flush takes the definitions
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		restored := 0
		r := start(t, b, func(c *Config) {
			one(PluginConfig{Runner: &fakeRunner{}})(c)
			c.Restore = func(context.Context) error {
				b.mu.Lock()
				defer b.mu.Unlock()
				restored++
				b.queues["q"].gone = false
				return nil
			}
		})
		time.Sleep(time.Minute)
		b.mu.Lock()
		b.queues["q"].gone, b.queues["q"].asleep = true, false
		b.mu.Unlock()
		time.Sleep(5 * time.Second)
		b.send("q", "", 1)
		r.until(5*time.Second, "the message is done", func() bool { return len(b.done("q")) == 1 })
		if restored != 1 {
			t.Errorf("restored: got %d times, want 1", restored)
		}
	})
}
