package transmit

import (
	"context"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/server"
)

const (
	// fencedPause is the wait before another try at a target behind the recovery fence. A backoff would outlast the fence.
	fencedPause = 250 * time.Millisecond
	drainPoll   = 20 * time.Millisecond
)

// Drain returns when each transmission stream of a queue is empty or in backoff, or at giveUp. Meanwhile it transmits them itself.
func (t *Transmitter) Drain(ctx context.Context, prefix string, giveUp time.Time) error {
	for time.Now().Before(giveUp) {
		streams, err := t.conn.Redis().HGetAll(ctx, prefix+"txs").Result()
		if err != nil {
			return t.conn.Fault("transmit", err)
		}
		waiting := false
		for target, state := range streams {
			if _, rejections, _ := strings.Cut(state, "|"); !strings.HasPrefix(rejections, "0|") {
				continue
			}
			next, err := t.TransmitStream(ctx, prefix, target, new(broker.MaintenanceReport))
			if err != nil {
				return err
			}
			if waiting = waiting || next != 0; next != 0 && next != promote.AtOnce {
				server.PauseFor(ctx, drainPoll)
			}
		}
		if !waiting {
			break
		}
	}
	return nil
}

// retryAfterFence returns when to try a fenced target again.
func (t *Transmitter) retryAfterFence(ctx context.Context, prefix string) (int64, error) {
	now, err := t.conn.Time(ctx, prefix)
	return now.Add(fencedPause).UnixMilli(), err
}
