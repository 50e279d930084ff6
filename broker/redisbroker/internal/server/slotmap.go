package server

import (
	"cmp"
	"context"
	"errors"

	"github.com/redis/go-redis/v9"
)

var errShardsUnused = errors.New("the topology is read with CLUSTER SLOTS")

// slotOwnersOnly has go-redis read the topology with CLUSTER SLOTS, as it does when CLUSTER SHARDS fails. With SHARDS, ForEachMaster would also
// visit masters without slots, so a dead one would fail every scan. It would also need one more right.
type slotOwnersOnly struct{ noHook }

// ProcessHook fails CLUSTER SHARDS without sending it. go-redis reports this error if its fallback fails too, so it is that of CLUSTER SLOTS if there is one.
func (slotOwnersOnly) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if _, isShards := cmd.(*redis.ClusterShardsCmd); isShards {
			return cmp.Or(next(ctx, redis.NewClusterSlotsCmd(ctx, "cluster", "slots")), errShardsUnused)
		}
		return next(ctx, cmd)
	}
}
