package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// shownParked is how many parked groups `queue show` lists.
const shownParked = 20

// parkedGroups returns a sample of a queue's parked groups, those with the oldest dead letters first.
func (qs *Queues) parkedGroups(ctx context.Context, prefix string) ([]broker.ParkedGroup, error) {
	kv, _, err := qs.conn.Redis().HScan(ctx, prefix+"pk", 0, "", 500).Result()
	if err != nil || len(kv) == 0 {
		return nil, qs.conn.Fault("look at parked groups", err)
	}

	parkings := conn.ToMap(kv)
	groups := slices.Sorted(maps.Keys(parkings))
	locks, err := qs.conn.HashFields(ctx, prefix+"lock", groups)
	if err != nil {
		return nil, qs.conn.Fault("look at parked groups", err)
	}

	all := make([]broker.ParkedGroup, len(groups))
	for i, lock := range conn.ToStrings(locks) {
		all[i] = broker.ParkedGroup{DeadLetters: record.ParkedBy(parkings[groups[i]]), Waiting: record.ParseLock(lock).Waiting}
		all[i].SessionID, all[i].Group = record.SplitGroup(groups[i])
	}
	slices.SortFunc(all, func(x, y broker.ParkedGroup) int { return cmp.Compare(x.DeadLetters[0], y.DeadLetters[0]) })
	return all[:min(len(all), shownParked)], nil
}

// parkedBy returns the numbers of the dead letters that park the group with that id.
func (ms *Messages) parkedBy(ctx context.Context, prefix, group string) ([]int64, error) {
	v, err := ms.conn.Redis().HGet(ctx, prefix+"pk", record.DialogGroup(group)).Result()
	if err != nil && !server.IsNil(err) {
		return nil, ms.conn.Fault("look at parked groups", err)
	}
	return record.ParkedBy(v), nil
}

// fillParks marks the dead letters in list that park their groups.
func (ms *Messages) fillParks(ctx context.Context, queue string, list []broker.Message) error {
	records, err := ms.conn.PipeEach(ctx, list, func(pipe redis.Pipeliner, m broker.Message) *redis.StringCmd {
		if m.SessionID+m.Group == "" {
			return nil
		}
		return pipe.HGet(ctx, ms.conn.Keys().Prefix(queue)+"pk", record.RestingName(&m))
	})
	if err != nil && !server.IsNil(err) {
		return ms.conn.Fault("look at parked groups", err)
	}
	for i := range list {
		if m := &list[i]; records[i] != nil && m.Dead != nil {
			m.Dead.Parks = slices.Contains(record.ParkedBy(records[i].Val()), m.SequenceNumber)
		}
	}
	return nil
}
