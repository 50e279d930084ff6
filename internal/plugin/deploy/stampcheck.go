package deploy

import (
	"context"
	"sync/atomic"
	"time"
)

// stampLife is far less than the life of a heartbeat, which a deletion and a new secret wait for.
const stampLife = time.Second

// stampCheck is the host.Gate of a template's plugin. A host that was frozen or cut off has missed changes, and its readers may fetch before it
// catches up: from the queue of a successor, if the plugin was deleted meanwhile.
type stampCheck struct {
	mgr           *Manager
	plugin, stamp string
	confirmedAt   atomic.Int64 // by the wall clock, since the other may stand still in a suspended machine
}

// MayRun reports whether Redis still has the plugin with the stamp that it was loaded with.
func (c *stampCheck) MayRun(ctx context.Context) bool {
	now := time.Now().UnixNano()
	if age := time.Duration(now - c.confirmedAt.Load()); age >= 0 && age < stampLife {
		return true
	}
	d, err := c.mgr.store.Deployment(ctx, c.plugin)
	if err != nil || !isLoadable(&d) || d.Own.Stamp != c.stamp {
		c.mgr.changes.add(c.plugin)
		return false
	}
	c.confirmedAt.Store(now)
	return true
}
