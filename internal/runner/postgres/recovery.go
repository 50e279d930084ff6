package postgres

import (
	"cmp"
	"context"
	"errors"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

// fenceCheckInterval is how soon a host notices that Redis has changed. The scripts notice it at once.
const fenceCheckInterval = 500 * time.Millisecond

// owedRecovery returns nil unless queues wait for a sweep of this database.
func (d *Database) owedRecovery(ctx context.Context) (model.Recovery, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return d.broker.RecoveryOf(ctx, d.fenceRole())
}

// watchFence needs no connection to the database, so new queues are registered during its outages too.
func (d *Database) watchFence(ctx context.Context) {
	for running := true; running; running = sleep.For(ctx, fenceCheckInterval) {
		if recovery, _ := d.owedRecovery(ctx); recovery != nil { // the sweeps report errors
			d.hurrySweep()
		}
	}
}

// recoverySweep is the state of a sweep that lifts the fence. It keeps the order of the commits, since a later receipt may start the id of a
// job that an earlier one ends.
type recoverySweep struct {
	model.Recovery
	// isHeld means that a receipt could not be applied for a transient reason, so no later one may be. A receipt that Redis rejects blocks nothing.
	isHeld bool
	// lastOwed is the ordinal of the last receipt that the first try saw. Later ones belong to running attempts, which hold their locks
	// legitimately.
	lastOwed int64
}

// begin starts a try at the recovery that is owed, which may be nil.
func (rs *recoverySweep) begin(owed model.Recovery) {
	rs.Recovery, rs.isHeld = owed, false
	if owed == nil {
		rs.lastOwed = 0
	}
}

// holdOn keeps the fence up if err is not nil, since the try may then have missed a receipt. It returns err.
func (rs *recoverySweep) holdOn(err error) error {
	rs.isHeld = rs.isHeld || err != nil
	return err
}

// apply applies the first of some receipts and perhaps more, and returns how many. ordinal is that of the first.
func (rs *recoverySweep) apply(ctx context.Context, receipts []model.QueueReceipt, ordinal int64) (int, error) {
	if rs.isHeld {
		return 0, nil
	}
	applied, locked, err := rs.ApplyReceipts(ctx, receipts)
	isOwed := rs.lastOwed == 0 || ordinal <= rs.lastOwed
	rs.isHeld = locked && isOwed || errors.Is(err, broker.ErrUnreachable) || ctx.Err() != nil
	return applied, err
}

// applyLatecomers applies the receipts that running attempts and the outbox have left to the sweep since it listed them. Otherwise a job could
// start after the commit of its cancel.
func (s *sweeper) applyLatecomers(ctx context.Context) error {
	if s.recovery.isHeld {
		return nil
	}
	step, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := s.recovery.AdmitCommits(step); err != nil {
		return s.recovery.holdOn(err)
	}
	// Concurrent transactions commit out of the order of their ordinals, so this starts a page earlier.
	_, err := s.sweepAfter(ctx, max(s.recovery.lastOwed-sweepPage, 0))
	return err
}

// endRecovery lifts the fence unless the sweep was held. Either way another sweep follows, for the receipts that could not be applied.
func (s *sweeper) endRecovery(ctx context.Context) error {
	defer s.hurrySweep()
	err := s.applyLatecomers(ctx)
	if s.recovery.isHeld {
		return err
	}
	s.recovery.lastOwed = 0
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	return cmp.Or(s.recovery.End(ctx), err)
}
