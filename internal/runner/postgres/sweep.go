package postgres

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"parley/internal/model"
	"parley/internal/system/sleep"
)

const (
	sweepPage            = 2000
	longestSweepInterval = 10 * time.Second
	// sweepDelay gives the host time to release the unit that requested a sweep, because receipts are not applied to a locked group. It also limits how
	// often such sweeps run.
	sweepDelay = 200 * time.Millisecond
)

// sweeper applies the receipts that Redis lacks, and deletes those that were applied more than a horizon ago. Each sweep reads all receipts,
// because Redis can lose one that an earlier sweep saw applied.
type sweeper struct {
	*Database
	name  string
	leads bool
	began time.Time // of the current sweep
	// recovery.Recovery is nil unless the current sweep is to lift the recovery fence.
	recovery recoverySweep
	// forgettable records, for each queue, which applied receipts Redis may forget once a horizon has passed. Until then a host may still try to apply
	// a receipt that it read before the deletion.
	forgettable map[string]forgetting

	pendingSince time.Time // zero if the last sweep applied every receipt
}

type forgetting struct {
	source        string
	appliedBefore time.Time // every receipt that was applied before this is deleted
	due           time.Time // by Redis's clock
}

// queueSweep is what one sweep learns about one queue.
type queueSweep struct {
	start    time.Time // by Redis's clock
	complete bool      // every receipt that was applied a horizon before start is deleted
	waiting  int64     // receipts that could not be applied
}

func newSweeper(d *Database) *sweeper {
	return &sweeper{Database: d, name: rand.Text(), forgettable: map[string]forgetting{}}
}

func (s *sweeper) interval() time.Duration { return min(s.opt.Horizon/6, longestSweepInterval) }

func (s *sweeper) run(ctx context.Context) {
	trouble := s.newTroubleLog("the sweep of receipts")
	tick := time.NewTicker(s.interval())
	defer tick.Stop()
	defer s.resign()
	for hurried := true; ; { // after a restart, a host that crashed may still hold the leader lease
		if err := s.sweepIfDue(ctx, hurried); err != nil || s.leads || hurried { // a skipped sweep says nothing about an earlier failure
			trouble.note(ctx, err)
		}
		select {
		case <-tick.C:
			hurried = false
		case <-s.hurry:
			hurried = sleep.For(ctx, sweepDelay)
		case <-ctx.Done():
			return
		}
	}
}

// resign releases the leader lease, so that another host can take over at once.
func (s *sweeper) resign() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if s.leads {
		_, _ = s.pool.Exec(ctx, s.opt.schema.in(leadSQL), s.opt.Name, s.name, 0) // otherwise the lease ends by itself
	}
}

const leadSQL = "SELECT parley.lead_sweep($1, $2, $3)"

// sweepIfDue sweeps if this host is the leader or has found an unapplied receipt, and publishes the result.
func (s *sweeper) sweepIfDue(ctx context.Context, hurried bool) error {
	step, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	err := s.requireOwner(step)
	if err == nil {
		err = s.pool.QueryRow(step, s.opt.schema.in(leadSQL), s.opt.Name, s.name, milliseconds(3*s.interval())).Scan(&s.leads)
	}
	if err == nil && !s.leads && !hurried {
		return nil
	}
	report := model.DatabaseReport{Name: s.opt.Name}
	if err == nil {
		var unchecked error
		report.RewoundQueues, unchecked = s.checkWitnesses(ctx) // before the sweep replaces the witnesses
		recovery, unknown := s.owedRecovery(ctx)
		s.recovery.begin(recovery)
		if report.PendingReceipts, err = s.sweep(ctx); recovery != nil {
			err = cmp.Or(err, s.endRecovery(ctx))
		}
		err = cmp.Or(err, unchecked, unknown, s.measureOutbox(ctx, &report))
		if report.PendingReceipts == 0 {
			s.pendingSince = time.Time{}
		} else {
			s.pendingSince = cmp.Or(s.pendingSince, time.Now())
			report.PendingFor = time.Since(s.pendingSince)
		}
	}
	if err != nil {
		report.Error = oneLine(err)
	}
	if ctx.Err() != nil { // a sweep that a shutdown cut short says nothing about the database
		return err
	}
	return cmp.Or(err, s.broker.ReportDatabase(ctx, report))
}

// sweep returns the number of receipts that are still not applied.
func (s *sweeper) sweep(ctx context.Context) (waiting int64, err error) {
	return s.sweepAfter(ctx, 0)
}

// sweepAfter leaves out the receipts up to an ordinal.
func (s *sweeper) sweepAfter(ctx context.Context, ordinal int64) (waiting int64, err error) {
	s.began = time.Now()
	queues := map[string]*queueSweep{}
	for queue := range s.forgettable { // these may have no receipts left
		if _, err := s.begin(ctx, queues, queue); err != nil {
			return 0, s.recovery.holdOn(err)
		}
	}
	var failed error // the first error that concerns only some receipts
	var source string
	last := ordinal // the ordinal of the last receipt listed
	for more := true; more; {
		var page []listedReceipt
		if page, source, err = collectAll[listedReceipt](ctx, s.Database, listPendingSQL, last, sweepPage); err != nil {
			return 0, s.recovery.holdOn(err)
		}
		if more = len(page) == sweepPage; len(page) > 0 {
			last = page[len(page)-1].Ordinal
		}
		byQueue := map[string][]int64{}
		for _, r := range page {
			byQueue[r.Queue] = append(byQueue[r.Queue], r.Number)
		}
		lacking := map[int64]bool{}
		for queue, numbers := range byQueue {
			err := s.sweepQueue(ctx, queues, source, queue, numbers, lacking)
			failed = cmp.Or(failed, s.recovery.holdOn(err))
		}
		page = slices.DeleteFunc(page, func(r listedReceipt) bool { return !lacking[r.Number] })
		failed = cmp.Or(failed, s.applyAll(ctx, source, page, queues))
	}
	if s.recovery.Recovery != nil && s.recovery.lastOwed == 0 {
		s.recovery.lastOwed = last
	}
	for queue, q := range queues {
		waiting += q.waiting
		q.complete = q.complete && ordinal == 0
		failed = cmp.Or(failed, s.forget(ctx, source, queue, q))
	}
	return waiting, failed
}

type listedReceipt struct {
	Number  int64
	Queue   string
	Ordinal int64
}

const listPendingSQL = "SELECT n, queue, ordinal FROM parley.list_pending($1, $2)"

// collectAll is collect for all rows. It needs the columns in the order of Row's fields.
func collectAll[Row any](ctx context.Context, d *Database, query string, args ...any) (found []Row, source string, err error) {
	source, err = d.collect(ctx, func(rows pgx.Rows) (err error) {
		found, err = pgx.CollectRows(rows, pgx.RowToStructByPos[Row])
		return err
	}, query, args...)
	return found, source, err
}

// collect passes the rows of a query to read, and returns the source of the database that answered.
func (d *Database) collect(ctx context.Context, read func(pgx.Rows) error, query string, args ...any) (source string, err error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	conn, err := d.pool.Acquire(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Release()
	rows, _ := conn.Query(ctx, d.opt.schema.in(query), args...) // the rows have the error too
	return sessionOf(conn.Conn()).source, read(rows)
}

func (s *sweeper) begin(ctx context.Context, queues map[string]*queueSweep, queue string) (*queueSweep, error) {
	if queues[queue] == nil {
		now, err := s.broker.QueueClock(ctx, queue)
		if err != nil {
			return nil, err
		}
		queues[queue] = &queueSweep{start: now.Add(-time.Since(s.began)), complete: true}
	}
	return queues[queue], nil
}

// sweepQueue checks the receipts of one queue with the given numbers. It deletes the old ones, and adds those that Redis lacks to lacking.
func (s *sweeper) sweepQueue(ctx context.Context, queues map[string]*queueSweep, source, queue string, numbers []int64, lacking map[int64]bool) error {
	q, err := s.begin(ctx, queues, queue)
	if err != nil {
		queues[queue] = &queueSweep{} // none of this queue's receipts are deleted or forgotten in this sweep
		return err
	}
	appliedAt, err := s.broker.AppliedAt(ctx, queue, source, numbers)
	if err != nil {
		q.complete = false
		return err
	}
	var old []int64
	var last witness
	for i, at := range appliedAt {
		switch {
		case at.IsZero():
			lacking[numbers[i]] = true
		case at.Before(q.start.Add(-s.opt.Horizon)):
			if old = append(old, numbers[i]); !at.Before(last.AppliedAt) {
				last = witness{Number: &numbers[i], AppliedAt: at}
			}
		}
	}
	if len(old) > 0 {
		step, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		if _, err := s.pool.Exec(step, s.opt.schema.in("SELECT parley.retire_receipts($1, $2, $3, $4)"), queue, old, last.Number, last.AppliedAt); err != nil {
			q.complete = false
			return err
		}
	}
	return nil
}

// forget removes Redis's record of the receipts that an earlier sweep deleted, and notes this sweep's deletions for a later call.
func (s *sweeper) forget(ctx context.Context, source, queue string, q *queueSweep) error {
	if !q.complete {
		return nil
	}
	if f, noted := s.forgettable[queue]; noted {
		if q.start.Before(f.due) {
			return nil
		}
		if err := s.broker.ForgetReceipts(ctx, queue, f.source, f.appliedBefore); err != nil {
			return err
		}
	}
	now, err := s.broker.QueueClock(ctx, queue)
	if err == nil {
		s.forgettable[queue] = forgetting{source, q.start.Add(-s.opt.Horizon), now.Add(s.opt.Horizon)}
	}
	return err
}
