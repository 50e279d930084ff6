package hostcmd

import (
	"context"
	"errors"
	"time"

	"parley/broker"
	"parley/internal/workflow"
)

const (
	devSkipLook  = 250 * time.Millisecond
	devLeastSkip = time.Second     // what is due sooner is waited for
	devStuck     = 5 * time.Second // what was due so long ago stands still for another reason, such as a queue that is OFF
	devPeeked    = 1000            // messages of a queue that are looked at for the next that is due
)

// now is what the broker's clock shows.
func (d *developer) now() time.Time { return time.Now().Add(time.Duration(d.ahead.Load())) }

// skip has the clock jump to what is due next whenever nothing runs, until ctx ends. No reader may be open then: its lease would end with the
// jump. An idle one closes after a second, so that there is a jump every other second at most.
func (d *developer) skip(ctx context.Context) {
	defer workflow.SuspendRepeats()()
	tick := time.NewTicker(devSkipLook)
	defer tick.Stop()
	var workers workerActivity
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		if !d.idle() {
			continue
		}
		next, err := d.nextDue(ctx)
		if err == nil {
			err = workers.observe(ctx, d, next)
		}
		if err != nil {
			if ctx.Err() == nil {
				d.log.Error("cannot advance the clock: " + err.Error())
			}
			continue
		}
		if by := next.Sub(d.now()); by >= devLeastSkip && workers.areIdle && d.idle() {
			ahead := d.ahead.Add(int64(by + time.Millisecond))
			d.server.Client().Broker().SetClockAhead(time.Duration(ahead))
			d.tell.jumped(by, next)
		}
	}
}

// idle reports whether no plugin has anything to do.
func (d *developer) idle() bool {
	for _, m := range d.server.Host().Monitors() {
		if m.Readers > 0 || m.Running > 0 || m.Paused {
			return false
		}
	}
	return true
}

// workerActivity follows the workers outside this process, which show only in the counts of their queues.
type workerActivity struct {
	areIdle   bool
	next      time.Time
	readyJobs int64
	changedAt time.Time // of readyJobs, by the machine's clock
	wasQuiet  bool
}

// observe needs two quiet polls with the same next timer, because a job can move between queues while they are read.
// Jobs that stay ready have no worker, and delay the clock only once.
func (w *workerActivity) observe(ctx context.Context, d *developer, next time.Time) error {
	queues, err := d.queues(ctx)
	var locked, readyJobs int64
	for i := range queues {
		if locked += queues[i].Counts.Locked; queues[i].Jobs != (broker.JobSettings{}) {
			readyJobs += queues[i].Counts.Ready + queues[i].Counts.Transmission
		}
	}
	if readyJobs != w.readyJobs {
		w.readyJobs, w.changedAt = readyJobs, time.Now()
	}
	awaitsWorker := readyJobs > 0 && time.Since(w.changedAt) < devStuck
	isQuiet := locked == 0 && !awaitsWorker
	w.areIdle = isQuiet && w.wasQuiet && next.Equal(w.next)
	w.wasQuiet, w.next = isQuiet, next
	return err
}

// nextDue is when the next timer, retry, schedule or scheduled message is due; the zero time when there is none. Lifetimes do not count:
// nobody waits for the end of one.
func (d *developer) nextDue(ctx context.Context) (next time.Time, err error) {
	b := d.server.Client().Broker()
	stuck := d.now().Add(-devStuck)
	sooner := func(at time.Time) {
		if at.After(stuck) && (next.IsZero() || at.Before(next)) {
			next = at
		}
	}
	if err := b.Endpoints(ctx, "", "", func(e broker.Endpoint) bool { sooner(e.TimerDue); return true }); err != nil {
		return next, err
	}
	schedules, _, err := b.SchedulePage(ctx, "", devPeeked, nil)
	if err != nil {
		return next, err
	}
	for i := range schedules {
		sooner(schedules[i].Next)
	}
	paths, err := d.waiting(ctx)
	if err != nil {
		return next, err
	}
	for _, path := range paths {
		err := b.PeekEach(ctx, path, 0, devPeeked, func(m *broker.Message) bool {
			if m.Status == broker.StatusScheduled || m.Status == broker.StatusRetrying {
				sooner(m.ScheduledAt)
			}
			return true
		})
		if err != nil {
			return next, err
		}
	}
	return next, nil
}

func (d *developer) queues(ctx context.Context) (all []broker.QueueInfo, err error) {
	b := d.server.Client().Broker()
	names, err := b.Queues(ctx)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		q, err := b.Queue(ctx, name)
		if errors.Is(err, broker.ErrUnknownEntity) {
			continue // it went meanwhile
		}
		if err != nil {
			return nil, err
		}
		all = append(all, q)
	}
	return all, nil
}

// waiting are the queues with messages that wait for a time, and the dead-letter queues that plugins serve.
func (d *developer) waiting(ctx context.Context) (paths []string, err error) {
	queues, err := d.queues(ctx)
	if err != nil {
		return nil, err
	}
	for i := range queues {
		if q := &queues[i]; q.Counts.Scheduled+q.Counts.Retrying > 0 {
			paths = append(paths, q.Name)
		}
	}
	for _, p := range d.file.Plugins {
		if path := broker.ParsePath(p.Queue); path.String() != path.Entity {
			paths = append(paths, path.String())
		}
	}
	return paths, nil
}
