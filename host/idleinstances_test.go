package host

import (
	"context"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
)

// spareInstances is a Runner that notes how many instances it was told to keep.
type spareInstances struct {
	fakeRunner

	mu   sync.Mutex // guards kept
	kept []int
}

func (t *spareInstances) CloseIdle(keep int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.kept = append(t.kept, keep)
}

func (t *spareInstances) seen() []int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Clone(t.kept)
}

func TestIdleQueueGivesItsInstancesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q", "unused")
		f, unused := &spareInstances{}, &spareInstances{}
		start(t, b, func(c *Config) {
			c.Plugins = []PluginConfig{{Name: "p", Queue: "q", Runner: f}, {Name: "u", Queue: "unused", Runner: unused}}
		})
		want := func(when string, f *spareInstances, kept ...int) {
			t.Helper()
			synctest.Wait()
			if got := slices.Compact(f.seen()); !slices.Equal(got, kept) {
				t.Errorf("%s: told to keep %v, want %v", when, got, kept)
			}
		}
		time.Sleep(2 * idleInstanceTimeout)
		want("never used", unused, 0)
		f.mu.Lock()
		f.kept = nil
		f.mu.Unlock()
		b.send("q", "", 20)
		time.Sleep(defaultIdleTimeout / 2)
		want("while readers are idle", f)
		time.Sleep(defaultIdleTimeout)
		want("when they are gone", f, 1)
		time.Sleep(idleInstanceTimeout + DefaultPollInterval)
		want("a minute later", f, 1, 0)
		time.Sleep(time.Hour)
		want("an hour later", f, 1, 0)
		b.send("q", "", 1)
		time.Sleep(2 * defaultIdleTimeout)
		want("after the next message", f, 1, 0, 1)
	})
}

func TestNoInstanceIsClosedWhileAHandlerRuns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q")
		f := &spareInstances{}
		f.handle = func(ctx context.Context, inv *Invocation) model.Settlement { return sleeps(time.Hour)(ctx, inv) }
		start(t, b, func(c *Config) {
			one(PluginConfig{Runner: f})(c)
			c.Drain = -1
		})
		b.send("q", "", 1)
		time.Sleep(time.Second)
		before := len(f.seen())
		time.Sleep(30 * time.Minute)
		if got := f.seen(); len(got) != before {
			t.Errorf("told to keep %v beside a handler that runs", got[before:])
		}
	})
}
