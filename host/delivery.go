package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// batchWindow is how long the loop waits, once there is something to settle, for units that should end soon.
const batchWindow = time.Millisecond

// batchExtension is the most by which batchWindow is extended to cover the expected run time of the fetched units. Waiting pays off because a fetch
// that is settled as a whole is trimmed off its stream, which costs Redis less than deleting each message.
const batchExtension = 3 * time.Millisecond

// renewShare is the share of the lease after which a reader without a turn renews it.
const renewShare = 0.4

// errLeaseOver is the cause with which attempts are cancelled when their reader loses its lease.
var errLeaseOver = fmt.Errorf("host: the reader's lease ended: %w", broker.ErrLockLost)

// delivery runs one open model.Reader: it settles what finished and receives what comes next. decide says what it does, and
// delivery does it. It never waits for a slow unit: everything else is settled and received without that one.
type delivery struct {
	deliverySetup
	rd     model.Reader
	slots  *slots
	owner  loopOwner
	guests context.Context // context of the running attempts; cancelling it interrupts them
	cancel context.CancelCauseFunc
	timer  *time.Timer

	state    state // now and slots are those of the current step
	alone    bool  // the next turn offers empty slots only, one unit each
	widest   int   // upper bound on the window, from the last turn that offered slots
	received bool  // a turn has received something
	holding  holding
	backlog  backlogWatch
	contact  time.Time
	stalled  bool         // the lease had expired before the failing call began, so the host stalled and no outage is to blame
	ended    chan outcome // capacity 1

	req  model.TurnRequest
	sent []finished // what req settles
}

// outcome is how a reader's session (one open model.Reader) ended.
type outcome struct {
	end ending
	err error
}

func newDelivery(setup deliverySetup, rd model.Reader) *delivery {
	now := time.Now()
	d := &delivery{deliverySetup: setup, rd: rd, widest: windowUsual, timer: time.NewTimer(time.Hour), ended: make(chan outcome, 1)}
	d.state.mayHaveMore = true
	d.setIdleEnd(now)
	d.leaseRenewed(now)
	d.guests, d.cancel = context.WithCancelCause(d.life.guests)
	d.state.shareAt = now.Add(shareInterval)
	most := max(rd.Slots(), d.control.wantedSlots)
	run := d.attemptsOf(rd, most, d.control.retired)
	d.slots = newSlots(d.tasks, most, d.latency, func(slot int, u *model.Unit) finished { return run(d.guests, slot, u) })
	d.slots.setOpen(rd.Slots())
	d.owner.timer = time.AfterFunc(time.Hour, d.takeOver)
	return d
}

// run returns when the session has ended and this goroutine runs no unit any more. Another goroutine may have taken
// over the loop and ended it.
func (d *delivery) run() (ending, error) {
	defer d.owner.timer.Stop()
	d.loop()
	o := <-d.ended
	return o.end, o.err
}

// loop makes one step after another until the session ends or another goroutine has taken the loop over.
func (d *delivery) loop() {
	for {
		end, over, err := d.step()
		if over || err != nil {
			d.timer.Stop()
			d.stalled = errors.Is(err, broker.ErrLockLost) && d.state.now.Sub(d.contact) >= d.lease
			if end == endLost || end == endFailed {
				d.cancel(errLeaseOver) // also cancels a unit still running on the goroutine that lost the loop
			}
			d.ended <- outcome{end, err}
			return
		}
		if !d.runInline() {
			return
		}
	}
}

// step observes, decides and acts once. over says that the session has ended, as end.
func (d *delivery) step() (end ending, over bool, err error) {
	if !d.state.retired && d.control.isRetired() {
		d.retire()
	}
	d.observe(time.Now())
	switch next := decide(&d.state); next.action {
	case actionTurn:
		return d.turn()
	case actionRenew:
		return d.renew()
	case actionShare:
		return d.share()
	case actionStop:
		return d.stop()
	default:
		d.wait(&next)
	}
	return 0, false, nil
}

// observe brings state up to date. It marks units as slow that have outlasted the loop's wait.
func (d *delivery) observe(now time.Time) {
	s, window := &d.state, d.window()
	s.now, s.releaseAt = now, d.slots.releaseOverdue(now)
	s.slots = d.slots.inspect(window, d.alone)
	if s.slots.fast > 0 && !now.Before(s.batchEnd) {
		d.slots.markSlow()
		s.slots = d.slots.inspect(window, d.alone)
	}
	d.control.hasFreeSlot.Store(s.slots.free > 0 && !s.queueOff && !s.retired)
	switch {
	case s.slots.unfinished > 0 || s.slots.done > 0 || s.mayHaveMore && d.received:
		d.control.phase.Store(int32(phaseReceiving))
	case !s.mayHaveMore:
		d.control.phase.Store(int32(phaseIdle))
	}
}

// window returns how many units a slot may hold now.
func (d *delivery) window() int {
	if d.holding.full() || d.batchWait != nil {
		return 1
	}
	return min(d.pace.window(), d.widest)
}

// runLength is how many units of one session the next turn may fetch.
func (d *delivery) runLength() int {
	if d.alone || d.holding.full() {
		return 1
	}
	return d.pace.runLength()
}

// stop ends the session, unless the reader has just been woken.
func (d *delivery) stop() (end ending, over bool, err error) {
	switch {
	case d.state.queueOff:
		return endOff, true, nil
	case d.state.retired || d.events.stopIfIdle(d.control):
		return endIdle, true, nil
	}
	d.state.mayHaveMore = true
	return 0, false, nil
}

// wait returns when something happened that may change the decision.
func (d *delivery) wait(next *step) {
	if next.wakeAnother {
		d.state.delegated = true
		d.events.wakeAnother(d.control)
	}
	d.timer.Reset(next.until.Sub(d.state.now))
	if next.notifyOn != never {
		d.slots.notifyWhen(next.notifyOn)
	}
	retired := d.control.retired
	if d.state.retired {
		retired = nil // already handled
	}
	select {
	case <-d.slots.signal:
		d.state.batchEnd = time.Now().Add(batchWindow)
	case <-d.control.woken:
		d.state.mayHaveMore = true
	case <-d.timer.C:
	case <-retired:
		d.retire()
	}
}

// retire makes d finish its running units and release the rest.
func (d *delivery) retire() {
	d.state.retired = true
	d.slots.release()
}

// setIdleEnd sets when d closes if no more work arrives. A probe that never found anything closes at once.
func (d *delivery) setIdleEnd(now time.Time) {
	d.state.idleEnd = now
	if !d.control.probe || d.received {
		d.state.idleEnd = now.Add(d.idleTimeout)
	}
}

// leaseRenewed notes that a call which began at start prolonged the lease.
func (d *delivery) leaseRenewed(start time.Time) {
	d.contact = start
	d.state.renewal = start.Add(time.Duration(float64(d.lease) * renewShare))
}

// abandon cancels what still runs, waits for it, and reports what was never settled.
func (d *delivery) abandon() {
	d.control.hasFreeSlot.Store(false)
	d.slots.close()
	d.cancel(nil)
	left, _, _ := d.slots.collect(nil, nil, 0, false, false)
	d.reports.abandoned(d.rd, append(d.sent, left...), errors.Is(context.Cause(d.guests), errLeaseOver), d.stalled)
}

// callContext lets a broker call take as long as the lease, so that a Redis failover does not fail finished attempts. During
// shutdown the limit is settleLimit.
func (d *delivery) callContext() (context.Context, context.CancelFunc) {
	if d.state.retired {
		return context.WithTimeout(context.Background(), settleLimit)
	}
	return context.WithTimeout(d.life.calls, d.lease)
}

// turnContext lets a turn wait for the broker through the drain if its failure would discard attempts.
func (d *delivery) turnContext() (context.Context, context.CancelFunc) {
	if d.holdsUnits() && !d.life.lateInDrain.Load() {
		return context.WithTimeout(d.life.settling, d.lease)
	}
	return d.callContext()
}

// holdsUnits reports whether the current step has units that are not settled yet.
func (d *delivery) holdsUnits() bool {
	return len(d.sent) > 0 || d.state.slots.unfinished > 0 || d.state.slots.done > 0
}

// renew prolongs the lease. After an error, attempts keep running until the lease expires.
func (d *delivery) renew() (end ending, over bool, err error) {
	ctx, cancel := d.callContext()
	defer cancel()
	err = d.rd.Renew(ctx)
	switch {
	case err == nil:
		d.leaseRenewed(d.state.now)
	case errors.Is(err, broker.ErrLockLost), time.Since(d.contact) >= d.lease:
		return endLost, true, err
	default:
		d.log.failed("the lease could not be renewed yet", err)
		d.state.renewal = time.Now().Add(d.lease / 10)
	}
	return 0, false, nil
}
