package inspect

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// ClaimIncreases returns by how much each of a queue's totals has grown since any client of the namespace last claimed it, so that their claims add up
// to the growth. The totals are those of the reading q, under names of the caller's choice. What had happened before the namespace's first claim is left out.
// With a nil q it claims nothing, but can be that first claim.
func (qs *Queues) ClaimIncreases(ctx context.Context, q *broker.QueueInfo, totals map[string]int64) (map[string]int64, error) {
	const what = "claim the increases of a queue's totals"
	first, err := qs.firstClaim(ctx)
	if err != nil || q == nil {
		return nil, qs.conn.Fault(what, err)
	}
	names := slices.Collect(maps.Keys(totals))
	args := []any{record.Flag(!q.Created.After(first))}
	for _, name := range names {
		args = append(args, broker.DeriveUID("total", name), totals[name]) // a name may have a reason of 4,096 characters
	}
	reply, err := qs.conn.Run(ctx, "claim_increases", qs.conn.Keys().Prefix(q.Name)+"meta", args...)
	if err != nil {
		return nil, qs.conn.Fault(what, err)
	}
	increases := map[string]int64{}
	for i, increase := range conn.ToStrings(reply) {
		increases[names[i]] = record.Int(increase)
	}
	return increases, nil
}

// firstClaim returns when the namespace's first claim was made. Without one, that is now.
func (qs *Queues) firstClaim(ctx context.Context) (time.Time, error) {
	key := qs.conn.Keys().Key("first_claim")
	first, err := qs.conn.Redis().Get(ctx, key).Result()
	if !server.IsNil(err) {
		return record.Time(first), err
	}
	now, err := qs.conn.Time(ctx, key)
	if err == nil {
		err = qs.conn.Redis().SetArgs(ctx, key, now.UnixMilli(), redis.SetArgs{Mode: "NX"}).Err()
	}
	if server.IsNil(err) { // another client's came a moment earlier
		err = nil
	}
	return now, err
}
