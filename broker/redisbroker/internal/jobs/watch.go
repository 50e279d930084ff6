package jobs

import (
	"context"
	"errors"
	"reflect"
	"strings"

	"parley/broker"
)

// WatchJob implements model.Jobs.
func (js *Jobs) WatchJob(ctx context.Context, queue, id, uid string, yield func(broker.Job) bool) error {
	var seen broker.Job
	if uid == "" { // notifications name a job by its number
		var err error
		if seen, err = js.Job(ctx, queue, id, ""); err != nil || !yield(seen) || seen.Status.Done() {
			return err
		}
		uid = seen.UID
	}
	number, _, _ := strings.Cut(uid, "-")
	changed, stop := js.hub.WatchJob(js.conn.Keys().Prefix(queue), number)
	defer stop()
	polled, stopPolls := js.poller.watch(js.conn.Keys().Prefix(queue), uid)
	defer stopPolls()
	for {
		job, err := js.show(ctx, queue, id, uid, "", publishFor.Milliseconds())
		switch {
		case err != nil && (seen.UID == "" || ctx.Err() == nil && !errors.Is(err, broker.ErrUnreachable)):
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
