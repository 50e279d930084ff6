package postgres

import (
	"context"
	"errors"
	"time"

	"parley/broker"
)

const keysPerDelete = 5000

// cleaner deletes the inbox keys that no message can need any more.
type cleaner struct {
	*Database
	looks map[string]earlierLooks // by path
}

// oldestSeen is when the oldest message or dead letter of a queue was enqueued, as seen at some time. Both are by Redis's clock.
type oldestSeen struct{ enqueued, at time.Time }

// earlierLooks protect a resubmitted message, which has a new enqueue time but an old key. floor saw it as a dead letter, and holds until
// everything that waited at the time of next is gone. It is zero at first, because what was resubmitted before is unknown.
type earlierLooks struct{ floor, next oldestSeen }

func newCleaner(d *Database) *cleaner {
	return &cleaner{Database: d, looks: map[string]earlierLooks{}}
}

func (c *cleaner) run(ctx context.Context) {
	trouble := troubleLog{log: c.opt.Log, task: "the cleanup of the inbox"}
	for pause(ctx, min(c.opt.InboxRetention/4, time.Minute)) {
		trouble.note(ctx, c.eachQueue(ctx, false, c.clean))
	}
}

// clean deletes the keys of one queue that are older than the retention, and older than its oldest message and dead letter.
func (c *cleaner) clean(ctx context.Context, path string) error {
	var now time.Time // read before Redis's clock, so that a delay can only make the cutoff earlier
	if err := c.pool.QueryRow(ctx, "SELECT now()").Scan(&now); err != nil {
		return err
	}
	oldest, waitingSince, err := c.oldest(ctx, broker.ParsePath(path).Entity)
	if err != nil {
		return err
	}
	looks, seen := c.looks[path]
	if !seen || waitingSince.After(looks.next.at) {
		looks = earlierLooks{floor: looks.next, next: oldest}
		c.looks[path] = looks
	}
	if looks.floor.at.IsZero() {
		return nil
	}
	age := max(c.opt.InboxRetention, oldest.at.Sub(oldest.enqueued), oldest.at.Sub(looks.floor.enqueued)) + time.Millisecond // Redis rounds down
	for deleted := keysPerDelete; deleted == keysPerDelete && err == nil; {
		err = c.pool.QueryRow(ctx, "SELECT parley.delete_keys($1, $2, $3)", path, now.Add(-age), keysPerDelete).Scan(&deleted)
	}
	return err
}

// oldest also returns the enqueue time of the oldest message that is not a dead letter, or now.
func (c *cleaner) oldest(ctx context.Context, queue string) (seen oldestSeen, waitingSince time.Time, err error) {
	q, err := c.broker.Queue(ctx, queue)
	if errors.Is(err, broker.ErrUnknownEntity) {
		now, err := c.broker.QueueClock(ctx, queue)
		return oldestSeen{now, now}, now, err
	}
	if err != nil {
		return seen, waitingSince, err
	}
	if waitingSince = q.Oldest; waitingSince.IsZero() {
		waitingSince = q.At
	}
	seen = oldestSeen{waitingSince, q.At}
	dead, err := c.broker.Peek(ctx, broker.FormatDeadLetterPath(queue), 0, 1)
	if len(dead) > 0 && dead[0].EnqueuedAt.Before(seen.enqueued) {
		seen.enqueued = dead[0].EnqueuedAt
	}
	return seen, waitingSince, err
}
