package host

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// Pauses between passes of maintenance.
const (
	maintenanceInterval = time.Second           // on an idle namespace; this bounds how late a timer fires
	maintenanceMinPause = 20 * time.Millisecond // even if more is due
)

// maintenance has the broker do what is due (retries, timers, lost hosts, transmissions): once a second, and sooner when a reply says so.
type maintenance struct {
	broker         model.Maintainer // nil if this host runs no maintenance
	clock          *clock
	report         func(context.Context, *model.MaintenanceReport)
	onUnknownQueue func()
	log            *rateLimitedLog

	rescheduled signal // nextPass moved earlier
	idlePasses  int    // consecutive passes that did nothing although work was reported due

	mu       sync.Mutex // guards nextPass
	nextPass time.Time  // by this host's clock
}

// dueAt schedules a pass for at, a time on the broker's clock. It never blocks.
func (m *maintenance) dueAt(at time.Time) {
	local := m.clock.local(at)
	m.mu.Lock()
	defer m.mu.Unlock()
	if local.Before(m.nextPass) {
		m.nextPass = local
		m.rescheduled.send()
	}
}

func (m *maintenance) schedule(at time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.nextPass = at
}

// untilNext returns how long until the next pass, when the last one ended at last.
func (m *maintenance) untilNext(last time.Time) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	return max(m.nextPass.Sub(now), last.Add(maintenanceMinPause).Sub(now), 0)
}

// run makes passes until ctx ends.
func (m *maintenance) run(ctx context.Context) {
	if m.broker == nil {
		return
	}
	var last time.Time
	var pauses backoff
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.rescheduled:
		case <-time.After(m.untilNext(last)):
			m.pass(ctx, &pauses)
			last = time.Now()
		}
	}
}

// pass makes one pass and schedules the next.
func (m *maintenance) pass(ctx context.Context, pauses *backoff) {
	m.schedule(time.Now().Add(maintenanceInterval)) // before the call, since dueAt may bring it closer meanwhile
	report, err := m.broker.Maintain(ctx)
	m.report(ctx, &report)
	switch {
	case err == nil:
		pauses.reset()
		m.scheduleNext(&report)
	case ctx.Err() == nil:
		if errors.Is(err, broker.ErrUnknownEntity) {
			m.onUnknownQueue()
		}
		m.log.write(slog.LevelError, "keep", "maintenance failed", slog.Any("error", err))
		m.schedule(time.Now().Add(pauses.pause()))
	}
}

// scheduleNext schedules the pass for what report says is due next. With clock skew, work may look due here but not to the broker; the
// delay then grows so that the passes do not spin.
func (m *maintenance) scheduleNext(report *model.MaintenanceReport) {
	if report.Promoted+report.Transmitted+len(report.DeadReaders) > 0 {
		m.idlePasses = 0
	}
	if report.Next.IsZero() {
		return
	}
	if m.clock.local(report.Next).After(time.Now()) {
		m.idlePasses = 0
		m.dueAt(report.Next)
		return
	}
	m.schedule(time.Now().Add(min(maintenanceMinPause<<min(m.idlePasses, 10), maintenanceInterval)))
	m.idlePasses++
}
