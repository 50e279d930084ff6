package define

import (
	"context"
	"time"

	"parley/broker/redisbroker/internal/catalog"
)

// An apply writes the catalog before the keys of its new queues. In between they are listed in the hash creating, so that no host takes
// them for lost. The list only decides what is reported, so a failure to write it is ignored.
const (
	creatingKey = "creating"
	// creatingLife ends the list of an apply that was interrupted.
	creatingLife = 5 * time.Minute
)

// newQueues returns the names of the queues, topics and subscriptions that p creates.
func (p *plan) newQueues() (names []string) {
	for _, w := range p.set {
		if e, ok := w.value.(catalog.QueueEntry); ok {
			if _, existed := p.was.Queue(e.Settings.Name); !existed {
				names = append(names, e.Settings.Name)
			}
		}
	}
	return names
}

func (df *Definer) beginCreating(ctx context.Context, queues []string) {
	if len(queues) == 0 {
		return
	}
	key, fields := df.conn.Keys().Key(creatingKey), map[string]string{}
	for _, q := range queues {
		fields[q] = ""
	}
	pipe := df.conn.Redis().Pipeline()
	pipe.HSet(ctx, key, fields)
	pipe.PExpire(ctx, key, creatingLife)
	_, _ = pipe.Exec(ctx)
}

func (df *Definer) endCreating(ctx context.Context, queues []string) {
	if len(queues) > 0 {
		_ = df.conn.Redis().HDel(ctx, df.conn.Keys().Key(creatingKey), queues...).Err()
	}
}

// beingCreated must be read before the queues' keys: a queue that it lacks was configured by then, so missing keys are lost ones.
func (r *Restorer) beingCreated(ctx context.Context) ([]string, error) {
	queues, err := r.conn.Redis().HKeys(ctx, r.conn.Keys().Key(creatingKey)).Result()
	return queues, r.conn.Fault("keep", err)
}

// IsLost reports whether a queue of the catalog has had keys and has none now.
func (r *Restorer) IsLost(ctx context.Context, queue string) (bool, error) {
	creating, err := r.conn.Redis().HExists(ctx, r.conn.Keys().Key(creatingKey), queue).Result()
	if err != nil || creating {
		return false, r.conn.Fault("keep", err)
	}
	found, err := r.conn.Redis().Exists(ctx, r.conn.Keys().Prefix(queue)+"meta").Result()
	return err == nil && found == 0, r.conn.Fault("keep", err)
}
