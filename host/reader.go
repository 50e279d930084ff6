package host

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/internal/workernote"
)

// settleLimit is the timeout of a settle or release call during shutdown. Such a call has its own context, because cancelling it with the host would
// lose the handlers' work.
const settleLimit = 2 * time.Second

// reader holds one broker.Reader at a time. It opens one, delivers, and opens the next after an error. It ends when the queue is idle or off, when
// all slots are taken, or when its monitor retires it.
type reader struct {
	m            *monitor
	wantedSlots  int
	probe        bool // close at once when the queue is empty
	started      time.Time
	woken        chan struct{} // capacity 1: there may be work
	retired      chan struct{} // closed by retire
	hasFreeSlot  atomic.Bool   // wake-ups go to such a reader
	grantedSlots atomic.Int32
	phase        atomic.Int32 // a phase, for State

	stopping bool // it takes no wake-ups any more; guarded by the monitor's mu
}

func newReader(m *monitor, wanted int, probe bool) *reader {
	r := &reader{
		m: m, wantedSlots: wanted, probe: probe, started: time.Now(),
		woken: make(chan struct{}, 1), retired: make(chan struct{}),
	}
	r.hasFreeSlot.Store(true)
	return r
}

// phase is a reader's stage, from which the monitor's state is derived.
type phase int32

const (
	phaseOpening   phase = iota // it has received nothing yet
	phaseReceiving              // it runs units or there may be more
	phaseIdle                   // its last receive was empty
)

// wake tells r that there may be work. It never blocks.
func (r *reader) wake() {
	select {
	case r.woken <- struct{}{}:
	default:
	}
}

// retire makes r finish its running units, release the rest, and close. The caller holds the monitor's mu.
func (r *reader) retire() {
	if r.stopping {
		return
	}
	r.stopping = true
	close(r.retired)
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

// run runs sessions, each with its own broker.Reader, until r stops.
func (r *reader) run() {
	defer r.m.stopped()
	defer r.m.removed(r)
	var pauses backoff
	for r.nextSession(&pauses) {
	}
}

// nextSession runs one session and reports whether another should follow.
func (r *reader) nextSession(pauses *backoff) bool {
	switch r.session(pauses) {
	case endOff:
		r.m.turnedOff()
		return !r.m.stopIfIdle(r) // the queue may just have been turned on again
	case endLimited:
		r.m.limitReached(r)
	case endLost:
		return !r.isRetired()
	case endFailed:
		return r.pause(pauses.pause())
	case endIdle:
	}
	return false
}

// pause waits for d, and reports false when r was retired meanwhile.
func (r *reader) pause(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-r.retired:
		return false
	}
}

func (r *reader) isRetired() bool {
	select {
	case <-r.retired:
		return true
	default:
		return false
	}
}

// session opens a broker.Reader, delivers until there is a reason to end, and closes it.
func (r *reader) session(pauses *backoff) ending {
	rd, err := r.openReader()
	switch {
	case errors.Is(err, broker.ErrQueueDisabled):
		return endOff
	case err != nil:
		r.m.failed("failed to open a reader", err)
		if errors.Is(err, broker.ErrUnknownEntity) {
			r.m.host.restorer.request()
		}
		return endFailed
	case rd == nil:
		return endLimited
	}
	r.m.readerOpened()
	r.grantedSlots.Store(int32(rd.Slots()))
	d := newDelivery(r, rd)
	end, err := d.run()
	d.abandon()
	if err != nil {
		r.m.failed("delivery was interrupted", err)
	}
	if d.received {
		pauses.reset()
	}
	switch h, cerr := r.m.host, r.closeReader(rd); {
	case cerr == nil:
	case h.receiving.Err() != nil && d.holdsUnits():
		h.unreleased.Store(true)
		h.cfg.Log.Warn("failed to commit or release during shutdown; attempts in flight will count as HostCrash when the lease expires",
			slog.String("queue", r.m.queue), slog.String("plugin", r.m.name), slog.Any("error", cmp.Or(err, cerr)))
	case err == nil && end != endLost:
		r.m.failed("failed to close a reader; its lease will expire", cerr)
	}
	return end
}

// openReader asks the broker for a reader. It returns nil without an error when all slots are taken.
func (r *reader) openReader() (broker.Reader, error) {
	h := r.m.host
	h.opening <- struct{}{}
	defer func() { <-h.opening }()
	ctx, cancel := context.WithTimeout(h.receiving, h.cfg.Lease)
	defer cancel()
	r.m.mu.Lock()
	limit := r.m.max
	r.m.mu.Unlock()
	rd, err := h.cfg.Readers.OpenReader(workernote.ForThisProcess(ctx), r.m.queue, broker.ReaderOptions{
		Slots: r.affordable(), Limit: limit, Lease: h.cfg.Lease, HostName: h.cfg.Name, NoState: r.m.noState, Share: true, Inbox: r.m.database != nil,
	})
	if err == nil && rd != nil {
		h.cfg.Log.Debug("reader opened", slog.String("queue", r.m.queue), slog.String("reader", rd.Name()), slog.Int("slots", rd.Slots()))
	}
	return rd, err
}

func (r *reader) closeReader(rd broker.Reader) error {
	ctx, cancel := context.WithTimeout(context.Background(), settleLimit)
	defer cancel()
	err := rd.Close(ctx)
	if errors.Is(err, broker.ErrLockLost) {
		return nil // other readers have taken over its messages
	}
	return err
}
