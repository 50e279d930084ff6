package catalog

import (
	"context"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

// Replicas makes calls on a durable queue wait for its required replicas, and emits an event if they do not confirm.
type Replicas struct {
	conn *conn.Client
	dir  *Directory

	doubts doubts
}

// NewReplicas returns a Replicas for the queues in dir.
func NewReplicas(conn *conn.Client, dir *Directory) *Replicas {
	return &Replicas{conn: conn, dir: dir}
}

// notDurableEvery is the least time between two not_durable events of one client on one queue.
const notDurableEvery = 10 * time.Second

// Confirming returns a context whose script calls wait for queue's required replicas, and the Confirmation that they fill in. If the
// queue requires none, it returns ctx and a Confirmation that is always met.
func (r *Replicas) Confirming(ctx context.Context, queue string) (context.Context, *conn.Confirmation) {
	q, _ := r.dir.Now().Queue(queue)
	c := &conn.Confirmation{Want: q.Settings.Durable}
	if c.Want == 0 {
		return ctx, c
	}
	return conn.Confirming(ctx, c), c
}

// Accepting is Confirming for a call from outside, which nobody would repeat after a failover. Without durable, it waits for the replicas
// that the master has.
func (r *Replicas) Accepting(ctx context.Context, queue string) (context.Context, *conn.Confirmation) {
	if q, _ := r.dir.Now().Queue(queue); q.Settings.Durable == 0 && !q.Settings.SkipReplicas {
		ctx = conn.Replicated(ctx)
	}
	return r.Confirming(ctx, queue)
}

// doubts remembers, per queue, when this client last reported an unconfirmed turn.
type doubts struct {
	mu   sync.Mutex // guards told
	told map[string]time.Time
}

// due reports whether a not_durable event should be emitted now, at most once per notDurableEvery, and records that. It is
// false if the turn was confirmed.
func (d *doubts) due(queue string, met bool, now time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if t, ok := d.told[queue]; ok && now.Sub(t) < notDurableEvery {
		return false
	}
	if met {
		delete(d.told, queue)
		return false
	}

	if d.told == nil {
		d.told = map[string]time.Time{}
	}
	d.told[queue] = now
	return true
}

// Settled emits a rate-limited event if replicas did not confirm a turn's commits. The commits still count as done: rerunning them
// would be worse than the risk of a failover.
func (r *Replicas) Settled(ctx context.Context, queue string, c *conn.Confirmation) {
	if c.Want == 0 || !r.doubts.due(queue, c.Met(), time.Now()) {
		return
	}
	r.conn.Log("the replicas did not confirm a turn: a failover may undo it", "queue", queue, "wanted", c.Want, "confirmed", c.Got)
	now, err := r.conn.Time(ctx, r.conn.Keys().Prefix(queue))
	if err != nil {
		return
	}
	err = r.conn.Redis().XAdd(ctx, &redis.XAddArgs{Stream: r.conn.Keys().Prefix(queue) + "events", MaxLen: 10000, Approx: true, Values: []any{
		"type", "not_durable", "queue", record.Escape(queue), "time", now.UnixMilli(), "wanted", c.Want, "confirmed", c.Got,
	}}).Err()
	if err == nil {
		err = r.conn.Redis().Publish(ctx, r.conn.Keys().Channel(), "e "+r.conn.Keys().Prefix(queue)).Err()
	}
	if err != nil {
		r.conn.Log("no event could be written", "queue", queue, "error", err)
	}
}
