package host

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestAnIdleQueueCostsNoCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		r := start(t, b, func(c *Config) {
			one(PluginConfig{Runner: &fakeRunner{}})(c)
			c.Maintainer, c.PollInterval = nil, time.Hour
		})
		b.send("q", "", 10)
		time.Sleep(defaultIdleTimeout + 10*time.Millisecond)
		if i := r.info("q"); i.Readers != 0 || i.State != Inactive {
			t.Errorf("after the idle timeout: got %d readers, %s; want 0, INACTIVE", i.Readers, i.State)
		}
		before := b.allCalls()
		time.Sleep(30 * time.Minute)
		if got := b.allCalls() - before; got != 0 {
			t.Errorf("calls of 30 idle minutes: got %d, want 0", got)
		}
	})
}

// The target for their CPU time is the idle row of the benchmark.
func TestTenThousandIdleQueuesCostNextToNothing(t *testing.T) {
	const queues, minutes = 10_000, 2
	names := make([]string, queues)
	for i := range names {
		names[i] = fmt.Sprintf("q%05d", i)
	}
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker(names...)
		r := start(t, b, func(c *Config) {
			for _, q := range names {
				c.Plugins = append(c.Plugins, PluginConfig{Name: q, Queue: q, Runner: &fakeRunner{}})
			}
		})
		time.Sleep(10 * time.Second)
		before := b.allCalls()
		time.Sleep(minutes * time.Minute)
		made := b.allCalls() - before
		if perSecond := made / (minutes * 60); perSecond > 70 {
			t.Errorf("calls a second: got %d, want at most 70", perSecond)
		}
		b.send(names[7777], "", 1)
		synctest.Wait()
		if got := len(b.done(names[7777])); got != 1 {
			t.Errorf("done after waking: got %d, want 1", got)
		}
		r.halt()
	})
}

func TestThePollerFindsWhatWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q", "off", "new")
		b.queues["off"].off = true
		r := start(t, b, func(c *Config) {
			for _, q := range []string{"q", "off", "new"} {
				c.Plugins = append(c.Plugins, PluginConfig{Name: q, Queue: q, Runner: &fakeRunner{}})
			}
			c.Restore = func(context.Context) error {
				b.mu.Lock()
				defer b.mu.Unlock()
				b.queues["new"].gone = false
				return nil
			}
		})
		b.mu.Lock()
		b.deaf, b.queues["new"].gone, b.queues["new"].asleep = true, true, false
		b.mu.Unlock()
		b.send("q", "", 1)
		r.until(6*time.Second, "the poller finds the message", func() bool { return len(b.done("q")) == 1 })
		r.until(6*time.Second, "the poller has the entity restored", func() bool {
			b.mu.Lock()
			defer b.mu.Unlock()
			return !b.queues["new"].gone
		})
		if got := b.count("open"); got != 1 {
			t.Errorf("readers opened: got %d, want 1: a poll opens none on idle queues and none on queues that are off", got)
		}
	})
}
