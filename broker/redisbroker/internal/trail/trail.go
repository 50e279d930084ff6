package trail

import (
	"context"
	"encoding/json"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// Trail implements broker.Trail. Each queue has a stream of its steps, in the slot of its other keys, that expires after a long time without
// additions.
type Trail struct {
	conn  *conn.Client
	dir   *catalog.Directory
	calls atomic.Int64
}

// New returns the trail of the namespace of conn.
func New(conn *conn.Client, dir *catalog.Directory) *Trail { return &Trail{conn: conn, dir: dir} }

func (t *Trail) key(queue string) string { return t.conn.Keys().Prefix(queue) + "trail" }

// home returns the queue that stores a step: the parent of a sub-queue, or the queue of a conversation's handle.
func (t *Trail) home(ctx context.Context, path string) (string, error) {
	if record.IsHandle(path) {
		return t.dir.QueueOfHandle(ctx, path)
	}
	return broker.ParsePath(path).Entity, nil
}

// KeepSteps implements broker.Trail.
func (t *Trail) KeepSteps(ctx context.Context, steps []broker.Step) error {
	// XADD trims either by count or by age, so calls alternate between the two.
	byAge := t.calls.Add(1)%2 == 0
	queues := map[string]bool{}
	_, err := t.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i := range steps {
			queue, err := t.home(ctx, steps[i].Queue)
			if err != nil {
				continue // its queue is gone
			}
			text, err := json.Marshal(&steps[i])
			if err != nil {
				return err
			}
			add := redis.XAddArgs{Stream: t.key(queue), Approx: true, Values: []any{"step", text}}
			if byAge {
				add.MinID = strconv.FormatInt(steps[i].At.Add(-broker.KeptFor).UnixMilli(), 10)
			} else {
				add.MaxLen = broker.KeptSteps
			}
			pipe.XAdd(ctx, &add)
			queues[queue] = true
		}
		for queue := range queues {
			pipe.PExpire(ctx, t.key(queue), broker.KeptFor)
		}
		return nil
	})
	return t.conn.Fault("keep what happened to messages", err)
}

// readSteps is how many entries one call reads.
const readSteps = 1000

// Steps implements broker.Trail.
func (t *Trail) Steps(ctx context.Context, since time.Time, yield func(*broker.Step) bool) error {
	queues, err := t.dir.QueueNames(ctx)
	if err != nil {
		return err
	}
	there := make([]*redis.IntCmd, len(queues))
	_, err = t.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i, queue := range queues {
			there[i] = pipe.Exists(ctx, t.key(queue))
		}
		return nil
	})
	if err != nil {
		return t.conn.Fault("look for what happened to messages", err)
	}
	for i, queue := range queues {
		if there[i].Val() == 0 {
			continue
		}
		if more, err := t.stepsOf(ctx, queue, since, yield); err != nil || !more {
			return err
		}
	}
	return nil
}

// stepsOf goes through the steps of one queue.
func (t *Trail) stepsOf(ctx context.Context, queue string, since time.Time, yield func(*broker.Step) bool) (more bool, err error) {
	from := strconv.FormatInt(max(0, since.UnixMilli()), 10)
	for {
		page, err := t.conn.Redis().XRangeN(ctx, t.key(queue), from, "+", readSteps).Result()
		if err != nil {
			return false, t.conn.Fault("read what happened to messages of "+queue, err)
		}
		for _, entry := range page {
			text, _ := entry.Values["step"].(string)
			var s broker.Step
			if json.Unmarshal([]byte(text), &s) != nil {
				continue // written by another version
			}
			if !yield(&s) {
				return false, nil
			}
		}
		if len(page) < readSteps {
			return true, nil
		}
		from = "(" + page[len(page)-1].ID
	}
}

// LatestSteps returns up to count steps of one queue, newest first.
func (t *Trail) LatestSteps(ctx context.Context, queue string, count int) (steps []broker.Step, err error) {
	page, err := t.conn.Redis().XRevRangeN(ctx, t.key(queue), "+", "-", int64(count)).Result()
	for _, entry := range page {
		text, _ := entry.Values["step"].(string)
		var s broker.Step
		if json.Unmarshal([]byte(text), &s) == nil {
			steps = append(steps, s)
		}
	}
	return steps, t.conn.Fault("read what happened to messages of "+queue, err)
}
