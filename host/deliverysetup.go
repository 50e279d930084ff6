package host

import (
	"context"
	"time"

	"parley/internal/model"
)

// deliverySetup is all that a delivery is given besides its model.Reader.
type deliverySetup struct {
	control *readerControl
	events  readerEvents
	reports deliveryReports
	// attemptsOf returns the function that runs the units of rd, in up to so many slots. retired is closed when rd stops receiving.
	attemptsOf func(rd model.Reader, slots int, retired <-chan struct{}) runUnit

	pace               *pace
	latency            *latencyEstimate
	top                int
	batchWait          *time.Duration // nil: plain messages are not joined
	lease, idleTimeout time.Duration
	sharesEarly        func() bool

	life  *lifecycle
	tasks *taskGroup
	log   *pluginLog
}

// runUnit makes the attempt at a unit, and at those of its run. ctx interrupts it.
type runUnit func(ctx context.Context, slot int, u *model.Unit) finished

// deliveryReports gets what became of a delivery's calls and attempts.
type deliveryReports interface {
	// turned reports a turn between start and end, which settled sent.
	turned(rd model.Reader, sent []finished, reply *model.TurnReply, start, end time.Time)
	// foundEmpty reports the first turn in a row that received nothing.
	foundEmpty(at time.Time)
	// abandoned reports the units that a delivery had not settled when it ended. stalled says that this host let the lease expire.
	abandoned(rd model.Reader, left []finished, leaseOver, stalled bool)
}

// ending says why a session ended.
type ending uint8

const (
	endIdle    ending = iota // nothing to do, or retired
	endOff                   // the queue is off
	endLimited               // all slots were taken
	endLost                  // the lease ended
	endFailed                // an error
)
