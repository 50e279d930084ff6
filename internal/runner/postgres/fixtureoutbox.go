package postgres

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// sharedOutbox moves the rows that a test inserts into parley.outbox to the outbox of its temporary schema. A row does not say who wrote it, so it
// is taken only if it is newer than the fixture, and no host or other fixture could be meant.
type sharedOutbox struct {
	*temporary

	mu        sync.Mutex // guards the fields below
	after     int64      // rows up to this number belong to others
	sawHost   bool
	ambiguous bool // a row has come while another fixture ran, and no check has reported that
}

const followsOutboxMark = ", follows the outbox"

var errAmbiguousOutbox = errors.New("a row of parley.outbox was not sent, because several tests share that table: run them with fresh databases, or one at a time")

const hostRunsSQL = "EXISTS (SELECT FROM parley.sweepers WHERE until > now())"

// followOutbox starts to move rows, unless t does so already.
func (t *temporary) followOutbox(ctx context.Context) error {
	if t.outbox.Load() != nil {
		return nil
	}
	o := &sharedOutbox{temporary: t}
	var earlier int64
	var hostRuns bool
	if err := t.pool.QueryRow(ctx, "SELECT parley.outbox_inserts(), count(*), "+hostRunsSQL+" FROM parley.outbox").Scan(&o.after, &earlier, &hostRuns); err != nil {
		return err
	}
	if o.noteHost(hostRuns); earlier > 0 && !hostRuns {
		t.warnf("parley.outbox has rows from before this test (%d), which it does not send", earlier)
	}
	t.outbox.Store(o)
	t.repeat(relayInterval, func(ctx context.Context) { _ = o.move(ctx) }) // the host reports an outage
	return t.heartbeat(ctx)
}

func (o *sharedOutbox) noteHost(runs bool) {
	if runs && !o.sawHost {
		o.sawHost = true
		o.warnf("a host is using it, so this test leaves the rows of parley.outbox to that host; to test the outbox, use fresh databases")
	}
}

func (o *sharedOutbox) move(ctx context.Context) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	var newest int64
	var hostRuns, fixtureRuns bool
	err := o.pool.QueryRow(ctx, "SELECT coalesce(max(n), 0) FROM parley.outbox WHERE n > $1", o.after).Scan(&newest)
	if err != nil || newest == 0 {
		return err
	}
	othersSQL := "SELECT " + hostRunsSQL + ", EXISTS (SELECT FROM " + temporarySchema.listSQL() + " WHERE name <> $1 AND silent < $2 AND strpos(comment, $3) > 0)"
	if err := o.pool.QueryRow(ctx, othersSQL, o.name, aliveFor.Seconds(), followsOutboxMark).Scan(&hostRuns, &fixtureRuns); err != nil {
		return err
	}
	switch {
	case hostRuns:
		o.after = newest
		o.noteHost(true)
	case fixtureRuns:
		o.after, o.ambiguous = newest, true
		o.warnf("%v", errAmbiguousOutbox)
	default: // after stays, because a row with a lower number can commit later
		_, err = o.pool.Exec(ctx, "WITH moved AS (DELETE FROM parley.outbox WHERE n > $1 AND n <= $2 RETURNING *) "+
			"INSERT INTO "+o.name+".outbox OVERRIDING USER VALUE SELECT * FROM moved ORDER BY n", o.after, newest)
	}
	return err
}

// check moves the rows that are there, and reports one that could not be attributed.
func (o *sharedOutbox) check(ctx context.Context) error {
	_ = o.move(ctx) // a test may have stopped the database on purpose
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ambiguous {
		o.ambiguous = false
		return errAmbiguousOutbox
	}
	return nil
}

// finish leaves none of the test's rows for a later host, and shows a rejection that the end of the schema would hide.
func (o *sharedOutbox) finish(ctx context.Context) {
	_ = o.move(ctx) // dropping the schema reports an outage
	var rejection string
	if o.pool.QueryRow(ctx, "SELECT error FROM "+o.name+".outbox WHERE error IS NOT NULL ORDER BY n LIMIT 1").Scan(&rejection) == nil {
		o.warnf("a row of parley.outbox was rejected: %s", rejection)
	}
}

// relayCounts count batches of outbox rows. From its commit until Redis has it, a batch shows only here.
type relayCounts struct{ begun, ended, sent atomic.Int64 }

func (c *relayCounts) end(hasSent bool) {
	if hasSent {
		c.sent.Add(1)
	}
	c.ended.Add(1)
}

// WatchOutbox is for a clock that jumps only when nothing is due. Call it, look at the broker, and then call check. That returns "" if no outbox
// has new rows, and none has sent any meanwhile.
func (f *Fixture) WatchOutbox() (check func(context.Context) (waitsFor string, err error)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	temporaries, sentBefore := slices.Collect(maps.Values(f.temporaries)), map[*Database]int64{}
	for _, db := range f.databases {
		sentBefore[db] = db.relays.sent.Load()
	}
	return func(ctx context.Context) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		for _, t := range temporaries {
			if outbox := t.outbox.Load(); outbox != nil {
				if err := outbox.check(ctx); err != nil {
					return "", err
				}
			}
		}
		for db, sent := range sentBefore {
			if db.isRelaying(ctx) || db.relays.sent.Load() != sent {
				return "the outbox of database " + db.opt.Name + " still has rows", nil
			}
		}
		return "", nil
	}
}

// isRelaying reports whether new rows are on their way to the broker. During an outage they are not.
func (d *Database) isRelaying(ctx context.Context) bool {
	if until := d.owner.trustedUntil.Load(); !d.opt.Outbox || until == nil || time.Now().After(*until) {
		return false
	}
	var queue *string
	err := d.pool.QueryRow(ctx, d.opt.schema.in(nextOutboxQueueSQL), false, nil).Scan(&queue)
	ended := d.relays.ended.Load()
	if hasRows, hasBatch := err == nil && queue != nil, d.relays.begun.Load() != ended; hasRows || hasBatch {
		return true
	}
	var hasReceipt bool
	for queue := range d.unapplied.Range { // as while a new host's first sweep runs
		_, err := d.catchUp(ctx, queue.(string))
		hasReceipt = hasReceipt || err == nil
	}
	return hasReceipt
}
