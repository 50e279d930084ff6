package host

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/model"
)

// costly is a plugin that loses its instance with each attempt and takes a second to make a spare.
type costly struct {
	fakeRunner
	making *atomic.Int64 // of all plugins
	most   *atomic.Int64
	made   atomic.Int64
}

func (c *costly) Run(ctx context.Context, inv *Invocation) Result {
	res := c.fakeRunner.Run(ctx, inv)
	res.InstanceLost = true
	return res
}

func (c *costly) MakeSpare(context.Context) {
	c.most.Store(max(c.most.Load(), c.making.Add(1)))
	time.Sleep(time.Second)
	c.making.Add(-1)
	c.made.Add(1)
}

func (c *costly) Inspect() Inspection { return Inspection{SparesMade: c.made.Load()} }

// TestSparesTakeTurns: one spare is made at a time, and a plugin that loses a thousand instances delays that of another by one.
func TestSparesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := newFakeBroker("q", "other")
		var making, most atomic.Int64
		r := start(t, b, func(c *Config) {
			for _, q := range []string{"q", "other"} {
				c.Plugins = append(c.Plugins, PluginConfig{Name: q, Queue: q, Runner: &costly{making: &making, most: &most}})
			}
		})
		b.send("q", "", 1000)
		r.until(500*time.Millisecond, "all are done", func() bool { return r.info("q").Settled[model.Committed] == 1000 })
		b.send("other", "", 1)
		r.until(2500*time.Millisecond, "the other has its spare", func() bool { return r.info("other").SparesMade == 1 })
		time.Sleep(time.Minute)
		if n := r.info("q").SparesMade; n != 1 || most.Load() != 1 {
			t.Errorf("%d spares after a burst, %d at a time; want one", n, most.Load())
		}
	})
}
