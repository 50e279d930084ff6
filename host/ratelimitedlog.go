package host

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// rateLimitedLog writes at most a number of lines a second for each key. The next line after that says how many it left out.
type rateLimitedLog struct {
	log *slog.Logger

	mu   sync.Mutex // guards keys
	keys map[string]*lineQuota
}

// lineQuota counts one key's log lines in the current second.
type lineQuota struct {
	since   time.Time
	used    int
	skipped int
}

func newRateLimitedLog(log *slog.Logger) *rateLimitedLog {
	return &rateLimitedLog{log: log, keys: make(map[string]*lineQuota)}
}

// write logs msg unless perSecond lines of key were logged in the second before.
func (l *rateLimitedLog) write(level slog.Level, key string, perSecond int, msg string, attrs ...slog.Attr) {
	ctx := context.Background()
	if !l.log.Enabled(ctx, level) {
		return
	}
	skipped, ok := l.take(key, perSecond)
	if !ok {
		return
	}
	if skipped > 0 {
		attrs = append(attrs, slog.Int("lines_held_back", skipped))
	}
	l.log.LogAttrs(ctx, level, msg, attrs...)
}

// take uses one line of key. It returns how many were left out before, and false when none is left.
func (l *rateLimitedLog) take(key string, perSecond int) (skipped int, ok bool) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	q := l.keys[key]
	if q == nil {
		q = &lineQuota{since: now}
		l.keys[key] = q
	}
	if now.Sub(q.since) >= time.Second {
		q.since, q.used = now, 0
	}
	if q.used >= perSecond {
		q.skipped++
		return 0, false
	}
	q.used++
	skipped, q.skipped = q.skipped, 0
	return skipped, true
}
