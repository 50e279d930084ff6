package jobs

import (
	"context"
	"errors"
	"reflect"
	"strings"
	"time"

	"parley/broker"
)

const (
	// pollInterval covers lost notifications, and the changes that only the queue's locks show, such as the start of a backoff.
	pollInterval = time.Second
	// publishFor is how long after a poll the scripts keep publishing changes. Without waiters they publish nothing.
	publishFor = 10 * pollInterval
)

// WatchJob implements broker.Jobs.
func (js *Jobs) WatchJob(ctx context.Context, queue, id, uid string, yield func(broker.Job) bool) error {
	seen, err := js.Job(ctx, queue, id, uid)
	if err != nil || !yield(seen) || seen.Status.Done() {
		return err
	}
	number, _, _ := strings.Cut(seen.UID, "-")
	changed, stop := js.hub.WatchJob(js.conn.Keys().Prefix(queue), number)
	defer stop()
	poll := time.NewTicker(pollInterval)
	defer poll.Stop()
	for {
		job, err := js.show(ctx, queue, id, seen.UID, "", publishFor.Milliseconds())
		switch {
		case err != nil && ctx.Err() == nil && !errors.Is(err, broker.ErrUnreachable):
			return err
		case err == nil && !reflect.DeepEqual(job, seen):
			if seen = job; !yield(job) || job.Status.Done() {
				return nil
			}
		}
		select {
		case <-changed:
		case <-poll.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
