package inspect

import (
	"context"
	"strconv"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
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
	rows, err := ms.conn.PipeEach(ctx, ids, func(pipe redis.Pipeliner, id string) *redis.XMessageSliceCmd {
		return pipe.XRange(ctx, prefix+"s:5", id, id)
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
	_ = ms.fillDialogs(ctx, ms.conn.Keys().Prefix(queue), out) // dead letters are listed without those details too
	return out, ms.fillParks(ctx, queue, out)
}
