package transmit

import (
	"context"
	"strings"
	"time"

	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

const (
	// fencedPause is the wait before another try at a target behind the recovery fence. A backoff would outlast the fence.
	fencedPause = 250 * time.Millisecond
	drainPoll   = 20 * time.Millisecond
	// drainStall lets the lease of a dead transmitter end.
	drainStall = TransmitLease + time.Second
)

// Drain transmits what a queue has in transmission for the queues that isAwaited selects. It passes over a stream that is in backoff or
// makes no progress, and does not wait for entries that are added meanwhile.
func (t *Transmitter) Drain(ctx context.Context, prefix string, isAwaited func(queue string) bool) error {
	targets, err := t.Targets(ctx, prefix)
	for _, target := range targets {
		if err == nil && isAwaited(t.dir.Now().QueueBehind(target)) {
			err = t.drainStream(ctx, prefix, target)
		}
	}
	return err
}

func (t *Transmitter) drainStream(ctx context.Context, prefix, target string) error {
	stream := prefix + "tx:" + target
	last, err := t.conn.Redis().XRevRangeN(ctx, stream, "+", "-", 1).Result()
	if err != nil || len(last) == 0 {
		return t.conn.Fault("transmit", err)
	}
	var head string
	for progressAt := time.Now(); time.Since(progressAt) < drainStall; {
		left, err := t.conn.Redis().XRangeN(ctx, stream, "-", last[0].ID, 1).Result()
		if err != nil || len(left) == 0 {
			return t.conn.Fault("transmit", err)
		}
		if left[0].ID != head {
			head, progressAt = left[0].ID, time.Now()
		}
		state, err := t.conn.Redis().HGet(ctx, prefix+"txs", target).Result()
		if err != nil && !server.IsNil(err) {
			return t.conn.Fault("transmit", err)
		}
		if _, rejections, _ := strings.Cut(state, "|"); !strings.HasPrefix(rejections, "0|") {
			return nil
		}
		next, err := t.TransmitStream(ctx, prefix, target, new(model.MaintenanceReport))
		if err != nil || next == 0 {
			return err
		}
		if next != promote.AtOnce {
			sleep.For(ctx, drainPoll)
		}
	}
	return nil
}

// retryAfterFence returns when to try a fenced target again.
func (t *Transmitter) retryAfterFence(ctx context.Context, prefix string) (int64, error) {
	now, err := t.conn.Time(ctx, prefix)
	return now.Add(fencedPause).UnixMilli(), err
}
