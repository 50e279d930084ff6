package host

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"sync"
	"time"

	"parley/broker"
)

// Outage describes the unavailable destination that postponed an attempt.
type Outage struct {
	// Partial means that the outage affects only one tenant, or one of many destinations, so the plugin is not throttled.
	Partial bool
	// Unanswered says that a request was sent and got no response, so it may have taken effect.
	Unanswered bool
	// Limit is the config key of the timeout that ended that request, or "".
	Limit string
	// Recovered reports whether the destination's circuit breaker has closed since. nil: there is none.
	Recovered func() bool
}

const (
	maxWatchedBackoffs = 100_000 // per plugin; further backoffs are not shortened
	recoveryPoll       = 250 * time.Millisecond
	// A message's backoff is cut short at most once in this time. Otherwise messages that always fail would reopen the breaker whenever it closes.
	shortenEvery = time.Minute
)

// backoffWatcher ends the backoffs of the units that this host postponed, once their destination has recovered.
type backoffWatcher struct {
	mu      sync.Mutex
	units   map[broker.Backoff]watchedBackoff // the keys have no Until
	reader  broker.OutageReader
	polling bool
}

type watchedBackoff struct {
	recovered   func() bool // nil once the backoff has been ended
	until       time.Time   // by the broker's clock
	expires     time.Time   // by this host's clock
	shortenedAt time.Time
}

// applyOutage completes the settlement of an attempt that a destination postponed. It returns a function that reports whether the backoff
// can end early, or nil.
func (m *monitor) applyOutage(res *Result) (recovered func() bool) {
	s, o := &res.Settlement, res.Outage
	if o == nil || s.Verdict != broker.VerdictPostpone {
		return nil
	}
	if o.Unanswered {
		s.MaxUnanswered = m.maxUnanswered
	}
	if o.Limit != "" && m.warnedOfLimit.Swap(o.Limit) != o.Limit {
		m.host.limitedLog.write(slog.LevelWarn, "timeout "+m.queue, 1,
			"a call timed out and will be repeated; if the service is slow and not down, raise the limit; max_unanswered bounds the repeats",
			slog.String("queue", m.queue), slog.String("plugin", m.name), slog.String("raise", o.Limit))
	}
	if s.Pause > 0 { // the handler or the server requested this delay
		return neverRecovered
	}
	s.Pause = s.PostponePause(rand.Float64()) // the watcher must know it
	if o.Recovered == nil {
		return neverRecovered
	}
	return o.Recovered
}

// neverRecovered is for a backoff that only EndBackoffs cuts short.
func neverRecovered() bool { return false }

// EndBackoffs soon retries the messages that this host postponed for an unavailable destination, including those that wait for a Retry-After.
func (h *Host) EndBackoffs() {
	for _, m := range h.allMonitors() {
		m.backoffs.recoverAll()
	}
}

func (w *backoffWatcher) recoverAll() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for unit, b := range w.units {
		if b.recovered != nil {
			b.recovered, b.shortenedAt = func() bool { return true }, time.Time{}
			w.units[unit] = b
		}
	}
}

// watchBackoffs starts watching the backoffs of the units that the last turn postponed.
func (d *delivery) watchBackoffs(reply *broker.TurnReply) {
	for i := range min(len(d.sent), len(reply.Results)) {
		if f := &d.sent[i]; f.recovered != nil && reply.Results[i].Consequence == broker.Postponed {
			if reader, ok := d.rd.(broker.OutageReader); ok {
				d.r.m.watchBackoff(reader, f, reply.Now)
			}
		}
	}
}

func (m *monitor) watchBackoff(reader broker.OutageReader, f *finished, postponedAt time.Time) {
	w, unit, pause := m.backoffs, broker.BackoffOf(f.settlement.Unit), f.settlement.Pause
	w.mu.Lock()
	defer w.mu.Unlock()
	before, known := w.units[unit]
	if !known && len(w.units) >= maxWatchedBackoffs {
		return
	}
	if w.units == nil {
		w.units = map[broker.Backoff]watchedBackoff{}
	}
	w.units[unit], w.reader = watchedBackoff{f.recovered, postponedAt.Add(pause), time.Now().Add(pause), before.shortenedAt}, reader
	if !w.polling {
		w.polling = true
		time.AfterFunc(recoveryPoll, m.pollRecoveries)
	}
}

// pollRecoveries ends the backoffs that can end, and runs again as long as there are others.
func (m *monitor) pollRecoveries() {
	w := m.backoffs
	ctx, cancel := context.WithTimeout(m.host.receiving, m.host.cfg.Lease)
	defer cancel()
	if reader, ended := w.takeRecovered(time.Now()); len(ended) > 0 {
		if err := reader.EndBackoffs(ctx, ended); err != nil && m.host.receiving.Err() == nil {
			m.host.cfg.Log.Warn("failed to end the backoffs of postponed messages; they run their full time", slog.String("queue", m.queue), slog.Any("error", err))
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.polling = len(w.units) > 0 && m.host.receiving.Err() == nil; w.polling {
		time.AfterFunc(recoveryPoll, m.pollRecoveries)
	}
}

func (w *backoffWatcher) takeRecovered(now time.Time) (_ broker.OutageReader, ended []broker.Backoff) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for unit, b := range w.units {
		switch {
		case now.Sub(b.shortenedAt) < shortenEvery:
		case b.recovered == nil || now.After(b.expires):
			delete(w.units, unit)
		case b.recovered():
			w.units[unit] = watchedBackoff{shortenedAt: now}
			unit.Until = b.until
			ended = append(ended, unit)
		}
	}
	return w.reader, ended
}
