package inspect

import (
	"context"
	"strconv"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/server"
)

// List returns up to max dead letters with sequence numbers ≥ from, ascending. Sequence numbers are those the messages
// had in their source entity.
// It reads by sequence number through the index, so that every page costs the same.
func (ms *Messages) List(ctx context.Context, path string, from int64, limit int) ([]broker.Message, error) {
	bodies := compressedBodies{}
	msgs, err := ms.listStored(ctx, path, from, limit, bodies)
	bodies.restoreAll(msgs)
	return msgs, err
}

// listStored is List without decompression.
func (ms *Messages) listStored(ctx context.Context, path string, from int64, limit int, bodies compressedBodies) ([]broker.Message, error) {
	prefix, queue := ms.conn.Keys().DeadPrefix(path)
	if _, err := ms.dir.QueueEntry(ctx, queue); err != nil {
		return nil, err
	}
	ids, err := ms.conn.Redis().ZRangeByScore(ctx, prefix+"ix", &redis.ZRangeBy{Min: strconv.FormatInt(from, 10), Max: "+inf", Count: int64(limit)}).Result()
	if err != nil || len(ids) == 0 {
		return nil, ms.conn.Fault("list dead letters of "+queue, err)
	}
	return ms.whole(ctx, path, ids, bodies)
}

// whole reads the dead letters with these ids, including bodies, from the dead-letter queue of path. It omits those removed meanwhile.
func (ms *Messages) whole(ctx context.Context, path string, ids []string, bodies compressedBodies) ([]broker.Message, error) {
	prefix, queue := ms.conn.Keys().DeadPrefix(path)
	rows := make([]*redis.XMessageSliceCmd, len(ids))
	_, err := ms.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i, id := range ids {
			rows[i] = pipe.XRange(ctx, prefix+"s:5", id, id)
		}
		return nil
	})
	if err != nil {
		return nil, ms.conn.Fault("list dead letters of "+queue, err)
	}
	out := make([]broker.Message, 0, len(ids))
	for i, id := range ids {
		if x := rows[i].Val(); len(x) == 1 {
			head, body := catalog.EntryFields(x[0].Values)
			m, stored := ms.dir.DecodeStored(id, head, body)
			bodies.add(&m, stored)
			out = append(out, m)
		}
	}
	ms.fillDead(ctx, queue, out)
	return out, ms.fillParks(ctx, queue, out)
}

// fillDead adds the conversation details of dead letters, where the endpoint still exists.
func (ms *Messages) fillDead(ctx context.Context, queue string, list []broker.Message) {
	var handles []string
	for i := range list {
		if h := list[i].Conversation; h != "" {
			handles = append(handles, h)
		}
	}
	if len(handles) == 0 {
		return
	}
	info, err := ms.endpoints.EndpointInfo(ctx, ms.conn.Keys().Prefix(queue), handles, server.CallTimeout)
	if err != nil {
		return
	}
	for i := range list {
		if e := info[list[i].Conversation]; e != nil {
			e.Describe(&list[i])
		}
	}
}
