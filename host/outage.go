package host

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"parley/internal/model"
)

const (
	maxWatchedBackoffs = 100_000 // per plugin; further backoffs are not shortened
	recoveryPoll       = 250 * time.Millisecond
	// A message's backoff is cut short at most once in this time. Otherwise messages that always fail would reopen the breaker whenever it closes.
	shortenEvery = time.Minute
)

// backoffWatcher ends the backoffs of the units that this host postponed, once their destination has recovered.
type backoffWatcher struct {
	life        *lifecycle
	callTimeout time.Duration
	log         *pluginLog

	mu      sync.Mutex                       // guards everything below
	units   map[model.Backoff]watchedBackoff // the keys have no Until
	reader  model.OutageReader
	polling bool
}

type watchedBackoff struct {
	recovered   func() bool // nil once the backoff has been ended
	until       time.Time   // by the broker's clock
	expires     time.Time   // by this host's clock
	shortenedAt time.Time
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

// watch starts watching the backoff of a unit that a turn has postponed.
func (w *backoffWatcher) watch(reader model.OutageReader, f *finished, postponedAt time.Time) {
	if f.recovered == nil {
		return
	}
	u := f.settlement.Unit
	w.watchOne(reader, model.BackoffOf(u), f, postponedAt)
	for i := 1; u.IsBatch() && i < len(u.Messages); i++ { // each has a backoff of its own
		w.watchOne(reader, model.BackoffOf(&model.Unit{Messages: u.Messages[i:]}), f, postponedAt)
	}
}

func (w *backoffWatcher) watchOne(reader model.OutageReader, unit model.Backoff, f *finished, postponedAt time.Time) {
	pause := f.settlement.Pause
	w.mu.Lock()
	defer w.mu.Unlock()
	before, known := w.units[unit]
	if !known && len(w.units) >= maxWatchedBackoffs {
		return
	}
	w.units[unit], w.reader = watchedBackoff{f.recovered, postponedAt.Add(pause), time.Now().Add(pause), before.shortenedAt}, reader
	if !w.polling {
		w.polling = true
		time.AfterFunc(recoveryPoll, w.pollRecoveries)
	}
}

// pollRecoveries ends the backoffs that can end, and runs again as long as there are others.
func (w *backoffWatcher) pollRecoveries() {
	ctx, cancel := context.WithTimeout(w.life.receiving, w.callTimeout)
	defer cancel()
	if reader, ended := w.takeRecovered(time.Now()); len(ended) > 0 {
		if err := reader.EndBackoffs(ctx, ended); err != nil && w.life.receiving.Err() == nil {
			w.log.write(slog.LevelWarn, "failed to end the backoffs of postponed messages; they run their full time", slog.Any("error", err))
		}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.polling = len(w.units) > 0 && w.life.receiving.Err() == nil; w.polling {
		time.AfterFunc(recoveryPoll, w.pollRecoveries)
	}
}

func (w *backoffWatcher) takeRecovered(now time.Time) (_ model.OutageReader, ended []model.Backoff) {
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
