package deploy

import (
	"context"
	"sync/atomic"
	"time"
)

// stampLife is far less than the life of a heartbeat, which a deletion and a new secret wait for.
const stampLife = time.Second

// stampCheck returns the host.PluginConfig.MayRun of a template's plugin that was loaded with that stamp. A host that was frozen or cut off has
// missed changes, and its readers may fetch before it catches up: from the queue of a successor, if the plugin was deleted meanwhile.
func (mgr *Manager) stampCheck(plugin, stamp string) func(context.Context) bool {
	var confirmedAt atomic.Int64 // by the wall clock, since the other may stand still in a suspended machine
	return func(ctx context.Context) bool {
		now := time.Now().UnixNano()
		if age := time.Duration(now - confirmedAt.Load()); age >= 0 && age < stampLife {
			return true
		}
		d, err := mgr.store.Deployment(ctx, plugin)
		if err != nil || !isLoadable(&d) || d.Own.Stamp != stamp {
			mgr.changes.add(plugin)
			return false
		}
		confirmedAt.Store(now)
		return true
	}
}
