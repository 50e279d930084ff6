package host

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
	"parley/internal/system/sleep"
)

// sick is a plugin whose attempts have a fault until it is healed.
type sick struct {
	fault atomic.Pointer[error]
	tries atomic.Int64
	ran   atomic.Int64
}

func newSick(fault error) *sick {
	s := &sick{}
	s.fault.Store(&fault)
	return s
}

func (s *sick) heal() { s.fault.Store(nil) }

func (s *sick) Run(context.Context, *Invocation) Result {
	if f := s.fault.Load(); f != nil {
		s.tries.Add(1)
		return Result{Settlement: model.Settlement{Verdict: model.VerdictRelease}, Fault: *f}
	}
	s.ran.Add(1)
	return Result{}
}

func (s *sick) Digest() string              { return "d1" }
func (s *sick) Close(context.Context) error { return nil }

// TestAPluginThatDoesNotStartCountsNothing: its messages wait uncounted and in order, it is tried after 1, 2, 4, … at most 30 s, that is
// said once, and it goes on by itself.
func TestAPluginThatDoesNotStartCountsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		plugin := newSick(fmt.Errorf("%w: Trap: unreachable", model.ErrNotStarted))
		r := start(t, b, one(PluginConfig{Runner: plugin, MaxReaders: 1}))
		b.send("q", "g", 3)
		begin := time.Now()
		var pauses []time.Duration
		for tries, last := int64(1), time.Duration(0); tries <= 9; tries++ {
			r.until(time.Minute, "another try", func() bool { return plugin.tries.Load() >= tries })
			pauses = append(pauses, (time.Since(begin) - last).Round(time.Second))
			last = time.Since(begin)
		}
		if got, want := fmt.Sprint(pauses), "[0s 1s 2s 4s 8s 16s 30s 30s 30s]"; got != want {
			t.Errorf("tried after %s, want %s", got, want)
		}
		if n := r.log.count("the plugin cannot handle messages"); n != 1 {
			t.Errorf("said %d times", n)
		}
		if i := r.info("q"); i.Fault != "the plugin does not start: Trap: unreachable" || i.RetryAt.IsZero() || i.LastError != i.Fault {
			t.Errorf("the monitor says %q until %v, last error %q", i.Fault, i.RetryAt, i.LastError)
		}
		plugin.heal()
		r.until(time.Minute, "all handled", func() bool { return len(b.done("q")) == 3 })
		if got := fmt.Sprint(b.done("q")); got != "[1 2 3]" {
			t.Errorf("handled %s", got)
		}
		if i := r.info("q"); i.Fault != "" || i.LastError != "" || i.Settled[model.RolledBack]+i.Settled[model.QueueTurned] != 0 {
			t.Errorf("afterwards the monitor says %q, last error %q, settled %v", i.Fault, i.LastError, i.Settled)
		}
		if n := r.log.count("the plugin recovered and handles messages again"); n != 1 {
			t.Errorf("said %d times that it goes on", n)
		}
	})
}

// lateFault is a plugin whose attempts end with a fault after a second.
type lateFault struct{ *sick }

func (l lateFault) Run(ctx context.Context, inv *Invocation) Result {
	sleep.For(ctx, time.Second)
	return l.sick.Run(ctx, inv)
}

// TestAVersionDoesNotRestForTheOneBefore, whose attempt still ran when it came.
func TestAVersionDoesNotRestForTheOneBefore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, one(PluginConfig{Runner: lateFault{newSick(model.ErrNotStarted)}, MaxReaders: 1}))
		b.send("q", "g", 1)
		synctest.Wait()
		if _, err := r.host.SetRunner("q", &fakeRunner{}); err != nil {
			t.Fatal(err)
		}
		r.until(time.Minute, "handled", func() bool { return len(b.done("q")) == 1 })
		if r.log.count("the plugin cannot handle messages") != 0 {
			t.Error("the new version rested")
		}
	})
}

// TestAnotherVersionIsTriedAtOnce: it does not wait for the end of a pause that the version before it earned.
func TestAnotherVersionIsTriedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		plugin := newSick(fmt.Errorf("%w: Trap: unreachable", model.ErrNotStarted))
		r := start(t, b, one(PluginConfig{Runner: plugin, MaxReaders: 1}))
		b.send("q", "g", 3)
		r.until(time.Minute, "pauses of 16 s", func() bool { return plugin.tries.Load() >= 5 })
		synctest.Wait() // until its reader has given back the only slot
		begin := time.Now()
		if _, err := r.host.SetRunner("q", &fakeRunner{}); err != nil {
			t.Fatal(err)
		}
		r.until(time.Minute, "all handled", func() bool { return len(b.done("q")) == 3 })
		if took := time.Since(begin); took > time.Second {
			t.Errorf("the next version got its first message after %v", took)
		}
		if i := r.info("q"); i.Fault != "" || i.LastError != "" {
			t.Errorf("the monitor still says %q, last error %q", i.Fault, i.LastError)
		}
	})
}

// TestAnOpenBreakerReceivesNothing: what was given back is not received again while it is open, whatever arrives and however many slots there are.
func TestAnOpenBreakerReceivesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		plugin := newSick(model.ErrNotStarted)
		r := start(t, b, one(PluginConfig{Runner: plugin, MaxReaders: 8}))
		b.send("q", "", 100)
		r.until(time.Second, "an open breaker", func() bool { return r.info("q").Fault != "" })
		synctest.Wait()
		turns, tries := b.count("turn"), plugin.tries.Load()
		b.send("q", "", 1)
		time.Sleep(900 * time.Millisecond)
		if b.count("turn") != turns || plugin.tries.Load() != tries {
			t.Errorf("%d turns and %d tries while it is open", b.count("turn")-turns, plugin.tries.Load()-tries)
		}
		if tries > 8 {
			t.Errorf("%d tries before it opened for 8 slots", tries)
		}
	})
}

// TestASilentBrokerIsTriedSooner, and another reason is news.
func TestASilentBrokerIsTriedSooner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		plugin := newSick(fmt.Errorf("%w: no answer", model.ErrNoAnswer))
		r := start(t, b, one(PluginConfig{Runner: plugin, MaxReaders: 1}))
		b.send("q", "g", 1)
		begin := time.Now()
		r.until(time.Second, "a third try", func() bool { return plugin.tries.Load() == 3 })
		if d := time.Since(begin).Round(10 * time.Millisecond); d != 300*time.Millisecond {
			t.Errorf("the third try came after %v, want 100 + 200 ms", d)
		}
		other := errors.New("another reason")
		plugin.fault.Store(&other)
		r.until(10*time.Second, "two more tries", func() bool { return plugin.tries.Load() == 5 })
		if n := r.log.count("the plugin cannot handle messages"); n != 2 {
			t.Errorf("%d lines for two reasons", n)
		}
		plugin.heal()
		r.until(10*time.Second, "it is handled", func() bool { return len(b.done("q")) == 1 })
	})
}

// TestAnAttemptFromBeforeTheBreakerOpenedDoesNotCloseIt, nor keeps it open for longer.
func TestAnAttemptFromBeforeTheBreakerOpenedDoesNotCloseIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		var n atomic.Int64
		plugin := &scripted{func() Result {
			if n.Add(1) == 1 { // under way when the other one fails
				time.Sleep(500 * time.Millisecond)
				return Result{}
			}
			return Result{Settlement: model.Settlement{Verdict: model.VerdictRelease}, Fault: model.ErrNotStarted}
		}}
		r := start(t, b, one(PluginConfig{Runner: plugin, MaxReaders: 2}))
		b.send("q", "", 2)
		r.until(10*time.Second, "the first is handled", func() bool { return len(b.done("q")) == 1 })
		if i := r.info("q"); i.Fault == "" || r.log.count("again") != 0 {
			t.Errorf("the breaker was closed: %q", i.Fault)
		}
		r.until(10*time.Second, "it to open again", func() bool { return n.Load() == 3 })
		if r.log.count("the plugin cannot handle messages") != 1 {
			t.Error("the same reason was said twice")
		}
	})
}

// scripted is a plugin that is a function.
type scripted struct{ f func() Result }

func (s *scripted) Run(context.Context, *Invocation) Result { return s.f() }
func (s *scripted) Digest() string                          { return "d1" }
func (s *scripted) Close(context.Context) error             { return nil }

// TestAnIdleReaderNeverOutlivesItsLease, with the shortest lease and bursts at every distance.
func TestAnIdleReaderNeverOutlivesItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, func(c *Config) {
			one(PluginConfig{Runner: &fakeRunner{}, MaxReaders: 4})(c)
			c.Lease = model.MinLease
		})
		for gap := 300 * time.Millisecond; gap < 1500*time.Millisecond; gap += 50 * time.Millisecond {
			b.send("q", "", 10)
			time.Sleep(gap)
		}
		r.until(time.Second, "all handled", func() bool { return len(b.done("q")) == 240 })
		if n := r.log.count("level=ERROR") + r.log.count("level=WARN"); n != 0 || r.info("q").LeaseLosses != 0 {
			t.Errorf("%d lines of trouble, %d lost leases:\n%s", n, r.info("q").LeaseLosses, r.log.buf.String())
		}
	})
}
