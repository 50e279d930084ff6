package hostcmd

import (
	"cmp"
	"context"
	"runtime"
	"slices"
	"time"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/host"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/model/pending"
	"parley/internal/system/sleep"
	"parley/internal/workflow"
)

const (
	idleClockPoll = 250 * time.Millisecond
	busyClockPoll = time.Millisecond
	shortestJump  = time.Second // of --clock: what is due sooner is waited for

	// Each script on the embedded server leaves a Lua state as garbage. A larger heap makes collections rare.
	ballastBytes = 64 << 20

	maxAhead = 100 * 365 * 24 * time.Hour
	endless  = config.Duration(2 * maxAhead)
)

// now is what the broker's clock shows.
func (d *developer) now() time.Time { return time.Now().Add(time.Duration(d.ahead.Load())) }

func (d *developer) checkClockFlags() error {
	switch {
	case d.clocked && d.fixture:
		return cmdutil.Usagef("--clock cannot be combined with --fixture, whose clock jumps only on request")
	case (d.clocked || d.fixture) && d.dataDir != "":
		return cmdutil.Usagef("--clock and --fixture cannot be combined with --data, because only the embedded server's clock can be set")
	case d.noSchedules && !d.clocked && !d.fixture:
		return cmdutil.Usagef("--no-schedules needs --clock or --fixture; otherwise use parley schedule pause")
	case d.freshDatabases && !d.fixture:
		return cmdutil.Usagef("--fresh-databases needs --fixture")
	}
	d.clocked = d.clocked || d.fixture
	return nil
}

// adaptToClock keeps jumps from expiring the host's readers, and from evicting a job before its result is read.
func (d *developer) adaptToClock(f *config.File) {
	if !d.clocked {
		return
	}
	f.Host.Lease = new(endless)
	for i := range f.Queues {
		if jobs := f.Queues[i].Jobs; jobs != nil && jobs.Retention == nil {
			jobs.Retention = new(endless)
		}
	}
}

// pauseSchedules covers those that were set at run time too.
func (d *developer) pauseSchedules(ctx context.Context) error {
	const pageSize = 1000
	b := inclient.Store(d.client)
	for cursor, more := "", d.noSchedules; more; more = cursor != "" {
		var page []broker.ScheduleInfo
		var err error
		if page, cursor, err = b.SchedulePage(ctx, cursor, pageSize, nil); err != nil {
			return err
		}
		for i := range page {
			if !page[i].Paused {
				if err := b.PauseSchedule(ctx, page[i].Name, true); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// runClock moves the clock until ctx ends.
func (d *developer) runClock(ctx context.Context) {
	defer workflow.SuspendRepeats()()
	defer runtime.KeepAlive(make([]byte, ballastBytes))
	idle := newIdleness(d.file, d.fixture)
	if d.fixture {
		d.serveAdvances(ctx, idle)
	} else {
		d.skipIdleTime(ctx, idle)
	}
}

// skipIdleTime jumps from timer to timer. After a pause it waits one poll more, so that a signal can follow the start of its job.
func (d *developer) skipIdleTime(ctx context.Context, idle *idleness) {
	pause, mayJump := idleClockPoll, false
	for sleep.For(ctx, pause) {
		var next time.Time
		step, err := d.stepClock(ctx, idle, func(work []pending.Work) time.Duration {
			next = idle.nextStop(work, d.now())
			by := next.Sub(d.now())
			if by > maxAhead-time.Duration(d.ahead.Load()) {
				next = time.Time{}
			}
			if next.IsZero() || by < shortestJump || !mayJump {
				return 0
			}
			return by
		})
		switch {
		case err != nil && ctx.Err() == nil:
			d.log.Error("cannot advance the clock: " + err.Error())
			pause = idleClockPoll
		case step.jumped > 0:
			pause = 0
		case step.waitsFor != "":
			pause = min(pause+busyClockPoll, idleClockPoll)
		default:
			pause, mayJump = idleClockPoll, !next.IsZero()
		}
	}
}

// clockStep is the result of one try to move the clock.
type clockStep struct {
	jumped   time.Duration
	waitsFor string // "": nothing is running or due
}

// stepClock jumps as far as choose says if nothing is running or due. Otherwise it does the maintenance that is due, which the host would
// notice only within a second.
func (d *developer) stepClock(ctx context.Context, idle *idleness, choose func([]pending.Work) time.Duration) (step clockStep, err error) {
	if d.isBuilding() {
		return clockStep{waitsFor: waitsForBuild}, nil
	}
	if err := d.pauseSchedules(ctx); err != nil {
		return step, err
	}
	b := inclient.Store(d.client)
	var by time.Duration
	var needsMaintenance bool
	var outboxErr error
	checkOutbox := d.databases.WatchOutbox()
	jumped, err := b.JumpClock(ctx, func(work []pending.Work) time.Duration {
		if step.waitsFor, needsMaintenance = idle.check(work, d.now()); step.waitsFor != "" {
			return 0
		}
		if step.waitsFor, outboxErr = checkOutbox(ctx); step.waitsFor != "" || outboxErr != nil {
			return 0
		}
		if by = choose(work); by <= 0 {
			return 0
		}
		return time.Duration(d.ahead.Load()) + by
	})
	switch {
	case jumped:
		d.ahead.Add(int64(by))
		step.jumped = by
		if !d.fixture { // before maintenance, or the attempts that the jump causes could be printed first
			d.tell.jumped(by, d.now())
		}
	case by > 0:
		step.waitsFor = "new messages keep arriving"
	}
	if err == nil && (jumped || needsMaintenance) {
		_, err = b.Maintain(ctx)
	}
	return step, cmp.Or(err, outboxErr)
}

const waitsForBuild = "a plugin is not built"

func (d *developer) isBuilding() bool {
	return slices.ContainsFunc(d.server.Host().Monitors(), func(m host.MonitorInfo) bool { return m.Paused })
}
