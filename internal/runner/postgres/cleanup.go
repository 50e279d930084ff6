package postgres

import (
	"context"
	"errors"
	"time"

	"parley/broker"
	"parley/internal/system/sleep"
)

const (
	keysPerDelete         = 5000
	deadLettersPerRenewal = 200
)

// cleaner deletes the inbox keys that no message can need any more.
type cleaner struct {
	*Database
	looks map[string]earlierLooks // by path
	kept  map[string]oldestSeen   // by path: when the keys of its dead letters were last renewed, and the oldest message that waited then
}

// oldestSeen is when the oldest message or dead letter of a queue was enqueued, as seen at some time. Both are by Redis's clock.
type oldestSeen struct{ enqueued, at time.Time }

// earlierLooks protect a resubmitted message, which has a new enqueue time but an old inbox key. floor is an observation from when it was
// still a dead letter, and applies until everything that waited at the time of next is gone. It is zero at first, because earlier
// resubmits are unknown.
type earlierLooks struct{ floor, next oldestSeen }

func newCleaner(d *Database) *cleaner {
	return &cleaner{Database: d, looks: map[string]earlierLooks{}, kept: map[string]oldestSeen{}}
}

func (c *cleaner) run(ctx context.Context) {
	trouble := c.newTroubleLog("the cleanup of the inbox")
	for sleep.For(ctx, min(c.opt.InboxRetention/4, time.Minute)) {
		trouble.note(ctx, c.eachQueue(ctx, nextQueueSQL, false, c.clean))
	}
}

// clean deletes the keys of one queue that are older than the retention, and older than its oldest message, except those of dead letters.
func (c *cleaner) clean(ctx context.Context, path string) error {
	var now time.Time // read before Redis's clock, so that a delay can only make the cutoff earlier
	if err := c.pool.QueryRow(ctx, "SELECT now()").Scan(&now); err != nil {
		return err
	}
	oldest, waitingSince, err := c.oldest(ctx, path)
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
		err = c.pool.QueryRow(ctx, c.opt.schema.in("SELECT parley.delete_keys($1, $2, $3)"), path, now.Add(-age), keysPerDelete).Scan(&deleted)
	}
	return err
}

// oldest also returns the enqueue time of the oldest message that is not a dead letter, or now.
func (c *cleaner) oldest(ctx context.Context, path string) (seen oldestSeen, waitingSince time.Time, err error) {
	queue := broker.ParsePath(path).Entity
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
	if len(dead) == 0 {
		return seen, waitingSince, err
	}
	// Renew the keys of old dead letters, so that they do not hold back the deletion of all others.
	if retention := c.opt.InboxRetention; q.At.Sub(dead[0].EnqueuedAt) > retention && q.At.Sub(c.kept[path].at) > retention/2 {
		if err := c.renewKeys(ctx, path, broker.FormatDeadLetterPath(queue)); err != nil {
			return seen, waitingSince, err
		}
		c.kept[path] = seen
	}
	if oldestKey := later(dead[0].EnqueuedAt, c.kept[path].enqueued); oldestKey.Before(seen.enqueued) {
		seen.enqueued = oldestKey
	}
	return seen, waitingSince, nil
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// renewKeys restarts the retention of the keys that the dead letters of dlq have on path.
func (c *cleaner) renewKeys(ctx context.Context, path, dlq string) error {
	for from := int64(0); ; {
		page, err := c.broker.Peek(ctx, dlq, from, deadLettersPerRenewal)
		if err != nil || len(page) == 0 {
			return err
		}
		keys := make([]messageKey, len(page))
		for i := range page {
			keys[i], from = keyOf(c.opt.Namespace, path, &page[i]), page[i].SequenceNumber+1
		}
		if _, err := c.pool.Exec(ctx, c.opt.schema.in("SELECT parley.keep_keys($1)"), keys); err != nil {
			return err
		}
	}
}
