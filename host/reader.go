package host

import (
	"cmp"
	"context"
	"errors"
	"log/slog"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/workernote"
)

// reader holds one model.Reader at a time. It opens one, runs a delivery on it, and opens the next after an error or a lost lease. It ends when the
// queue is idle or off, when all slots are taken, or when activation retires it.
type reader struct {
	deliverySetup
	broker         model.Readers
	queue          string
	options        model.ReaderOptions // without Slots and Limit, which can change
	opening        chan struct{}       // the host's semaphore: one token per reader being opened
	onUnknownQueue func()
}

// run runs sessions, each with its own model.Reader, until r stops.
func (r *reader) run() {
	var pauses backoff
	for r.nextSession(&pauses) {
	}
}

// nextSession runs one session and reports whether another should follow.
func (r *reader) nextSession(pauses *backoff) bool {
	switch r.session(pauses) {
	case endOff:
		r.events.turnedOff()
		return !r.events.stopIfIdle(r.control) // the queue may just have been turned on again
	case endLimited:
		r.events.limitReached(r.control)
	case endLost:
		return !r.control.isRetired()
	case endFailed:
		return r.control.pause(pauses.pause())
	case endIdle:
	}
	return false
}

// session opens a model.Reader, delivers until there is a reason to end, and closes it.
func (r *reader) session(pauses *backoff) ending {
	rd, err := r.openReader()
	switch {
	case errors.Is(err, broker.ErrQueueDisabled):
		return endOff
	case err != nil:
		r.log.failed("failed to open a reader", err)
		r.log.fetchFailed(err)
		if errors.Is(err, broker.ErrUnknownEntity) {
			r.onUnknownQueue()
		}
		return endFailed
	case rd == nil:
		return endLimited
	}
	r.events.readerOpened()
	r.log.clearError()
	r.control.grantedSlots.Store(int32(rd.Slots()))
	d := newDelivery(r.deliverySetup, rd)
	end, err := d.run()
	d.abandon()
	if err != nil {
		r.log.failed("delivery was interrupted", err)
	}
	if d.received {
		pauses.reset()
	}
	switch cerr := r.closeReader(rd); {
	case cerr == nil:
	case r.life.receiving.Err() != nil && d.holdsUnits():
		r.life.unreleased.Store(true)
		r.log.write(slog.LevelWarn, "failed to commit or release during shutdown; attempts in flight will count as HostCrash when the lease expires",
			slog.Any("error", cmp.Or(err, cerr)))
	case err == nil && end != endLost:
		r.log.failed("failed to close a reader; its lease will expire", cerr)
	}
	return end
}

// openReader asks the broker for a reader. It returns nil without an error when all slots are taken.
func (r *reader) openReader() (model.Reader, error) {
	r.opening <- struct{}{}
	defer func() { <-r.opening }()
	ctx, cancel := context.WithTimeout(r.life.receiving, r.lease)
	defer cancel()
	options := r.options
	options.Process = workernote.ThisProcess
	options.Slots, options.Limit = r.pace.affordable(r.control.wantedSlots), r.events.maxSlots()
	rd, err := r.broker.OpenReader(ctx, r.queue, options)
	if err == nil && rd != nil {
		r.log.write(slog.LevelDebug, "reader opened", slog.String("reader", rd.Name()), slog.Int("slots", rd.Slots()))
	}
	return rd, err
}

func (r *reader) closeReader(rd model.Reader) error {
	ctx, cancel := context.WithTimeout(context.Background(), settleLimit)
	defer cancel()
	err := rd.Close(ctx)
	if errors.Is(err, broker.ErrLockLost) {
		return nil // other readers have taken over its messages
	}
	return err
}
