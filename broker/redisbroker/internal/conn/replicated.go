package conn

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// operatorScripts change what nobody would redo after a failover, so every call of one waits for the replicas. Each recognizes a repeat.
var operatorScripts = map[string]bool{"token": true, "define": true, "deploy": true, "schedule_put": true, "status": true, "cancel": true}

type replicatedKey struct{}

// Replicated returns a context whose script calls wait for the replicas that their master has. The scripts must recognize a repeat.
func Replicated(ctx context.Context) context.Context {
	return context.WithValue(ctx, replicatedKey{}, true)
}

type unconfirmedKey struct{}

// OnUnconfirmed returns a context whose script calls pass note each reply that the replicas have not confirmed, or nil if none came.
func OnUnconfirmed(ctx context.Context, note func(reply any)) context.Context {
	return context.WithValue(ctx, unconfirmedKey{}, note)
}

// Replicas returns what this client knows of the replicas.
func (cl *Client) Replicas() *server.Replicas { return cl.replicas }

// runReplicated repeats a call until the replicas that are awaited at the time have confirmed it; see server.Replicas.
func (cl *Client) runReplicated(ctx context.Context, name, key string, args []any) (v any, err error) {
	if !operatorScripts[name] && ctx.Value(replicatedKey{}) == nil {
		return cl.runPatiently(ctx, name, key, args)
	}
	for began, hasRun := time.Now(), false; ; hasRun = true {
		c := &Confirmation{isDefault: true}
		if c.Want, err = cl.replicas.Awaited(ctx, key); err == nil && c.Want == 0 {
			v, err = cl.runPatiently(ctx, name, key, args)
		} else if err == nil {
			v, err = cl.runPatiently(Confirming(ctx, c), name, key, args)
			if note, ok := ctx.Value(unconfirmedKey{}).(func(any)); ok && (err == nil && !c.Met() || err != nil && server.MaybeDone(err)) {
				note(v)
			}
		}
		switch {
		case err != nil && hasRun && ctx.Err() == nil: // the repeat's own error would say that nothing was done
			return nil, fmt.Errorf("%w from the replicas, and then: %v", ErrNoAnswer, err)
		case err != nil || c.Met():
			return v, err
		}
		cl.replicas.Pause(ctx, key, int(c.Got), began)
	}
}

// reportLostReplicas emits the event before the paused calls return, since a command would exit first.
func (cl *Client) reportLostReplicas(node string, wanted, confirmed int) {
	ctx, cancel := context.WithTimeout(cl.life, server.ReplicaWait)
	defer cancel()
	node = cmp.Or(node, cl.URL())
	cl.Log("a replica has stopped confirming writes; calls go on without it", "server", node, "wanted", wanted, "confirmed", confirmed)
	_ = cl.NamespaceEvent(ctx, "type", "replica_lost", "queue", "", "server", record.Escape(node), "wanted", wanted, "confirmed", confirmed)
}
