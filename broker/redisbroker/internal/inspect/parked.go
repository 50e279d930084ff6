package inspect

import (
	"cmp"
	"context"
	"slices"

	"github.com/redis/go-redis/v9"

	"parley/broker"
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
	locks := make([]string, 0, len(kv)/2)
	all := make([]broker.ParkedGroup, 0, len(kv)/2)
	for i := 0; i+1 < len(kv); i += 2 {
		locks = append(locks, kv[i])
		g := broker.ParkedGroup{DeadLetters: record.ParkedBy(kv[i+1])}
		g.SessionID, g.Group = record.SplitGroup(kv[i])
		all = append(all, g)
	}
	v, err := qs.conn.HashFields(ctx, prefix+"lock", locks)
	if err != nil {
		return nil, qs.conn.Fault("look at parked groups", err)
	}
	for i := range all {
		s, _ := v[i].(string)
		all[i].Waiting = record.ParseLock(s).Waiting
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
	records := make([]*redis.StringCmd, len(list))
	_, err := ms.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i := range list {
			if m := &list[i]; m.SessionID+m.Group != "" {
				records[i] = pipe.HGet(ctx, ms.conn.Keys().Prefix(queue)+"pk", record.RestingName(m))
			}
		}
		return nil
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
