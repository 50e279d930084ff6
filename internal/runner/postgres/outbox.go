package postgres

import (
	"context"
	"encoding/json"
	"time"

	"parley/internal/model"
	"parley/internal/system/sleep"
)

const (
	relayInterval = 100 * time.Millisecond
	retryInterval = time.Second // between passes over the rows marked for retry, and after an error
	// While any transaction stays open, PostgreSQL keeps the deleted rows, and each search passes them all. So an idle relay searches for
	// at most a hundredth of its time, unless there has been an insert.
	idleSearchFactor = 100
	longestIdlePause = 2 * time.Second
	insertCommitTime = time.Second // how long after an insert its commit is expected
)

// runRelay sends new outbox rows. Rows that could not be sent are marked for retry and have their own task, so that they cannot delay new ones.
func (d *Database) runRelay(ctx context.Context) {
	pass := relayPass{d: d, marked: false, relay: d.relay, trouble: d.newTroubleLog("the outbox relay")}
	var inserts int64
	var lastInsert, nextSearch time.Time
	for sleep.For(ctx, relayInterval) {
		start := time.Now()
		if seen, err := d.outboxInserts(ctx); err == nil && seen != inserts {
			inserts, lastInsert = seen, start
		}
		roundTrip := time.Since(start)
		if start.Before(nextSearch) && start.Sub(lastInsert) > insertCommitTime {
			continue
		}
		for start = time.Now(); pass.run(ctx); start = time.Now() {
		}
		nextSearch = time.Now().Add(min(idleSearchFactor*(time.Since(start)-2*roundTrip), longestIdlePause))
	}
}

func (d *Database) outboxInserts(ctx context.Context) (count int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err = d.pool.QueryRow(ctx, d.opt.schema.in("SELECT parley.outbox_inserts()")).Scan(&count)
	return count, err
}

// runRetries tries one batch of each queue's marked rows per interval, and more only while they are accepted.
func (d *Database) runRetries(ctx context.Context) {
	pass := relayPass{d: d, marked: true, relay: d.retry, trouble: d.newTroubleLog("retrying outbox rows")}
	for sleep.For(ctx, retryInterval) {
		for pass.run(ctx) {
		}
	}
}

// relayPass gives each queue that has new rows, or marked ones, a batch.
type relayPass struct {
	d       *Database
	marked  bool
	relay   func(ctx context.Context, queue string) (more bool, err error)
	trouble *troubleLog
	resting map[string]rest // queues that are left out, while the others go on
}

type rest struct {
	until time.Time
	err   error
}

// run reports whether another pass should follow at once.
func (p *relayPass) run(ctx context.Context) (again bool) {
	resting := map[string]rest{}
	err := p.d.eachQueue(ctx, nextOutboxQueueSQL, p.marked, func(ctx context.Context, queue string) error {
		if r := p.resting[queue]; time.Now().Before(r.until) {
			resting[queue] = r
			return r.err
		}
		more, err := p.relay(ctx, queue)
		if again = again || more; err != nil || p.marked && !more {
			resting[queue] = rest{time.Now().Add(retryInterval), err}
		}
		return err
	})
	p.resting = resting
	p.trouble.note(ctx, err)
	if err != nil && len(resting) == 0 { // the error is the database's, not one queue's
		sleep.For(ctx, retryInterval)
	}
	return again
}

// measureOutbox adds the outbox's lag and stuck rows to r.
func (d *Database) measureOutbox(ctx context.Context, r *model.DatabaseReport) error {
	return d.eachQueue(ctx, nextQueueSQL, true, func(ctx context.Context, queue string) error {
		var lagMS, stuck int64
		var first []byte
		err := d.pool.QueryRow(ctx, d.opt.schema.in("SELECT lag_ms, stuck, first_stuck FROM parley.outbox_state($1, $2)"), queue, model.MaxStuckRows-len(r.Stuck)).Scan(&lagMS, &stuck, &first)
		r.OutboxLag, r.StuckRows = max(r.OutboxLag, time.Duration(lagMS)*time.Millisecond), r.StuckRows+stuck
		if err != nil || first == nil {
			return err
		}
		var rows []model.StuckRow
		err = json.Unmarshal(first, &rows)
		r.Stuck = append(r.Stuck, rows...)
		return err
	})
}
