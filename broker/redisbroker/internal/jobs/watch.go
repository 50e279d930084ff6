package jobs

import (
	"context"
	"errors"
	"reflect"
	"strings"

	"parley/broker"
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
	polled, stopPolls := js.poller.watch(js.conn.Keys().Prefix(queue), seen.UID)
	defer stopPolls()
	for {
		job, err := js.show(ctx, queue, id, seen.UID, "", publishFor.Milliseconds())
		switch {
		case err != nil && ctx.Err() == nil && !errors.Is(err, broker.ErrUnreachable):
			return err
		case err != nil:
			polled.doubt()
		case !reflect.DeepEqual(job, seen):
			if seen = job; !yield(job) || job.Status.Done() {
				return nil
			}
		}
		select {
		case <-changed:
			polled.doubt()
		case <-polled.stale:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}
