package host

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// rateLimitedLog writes at most one line a second for each key. The next line after that says how many it left out.
type rateLimitedLog struct {
	log *slog.Logger

	mu   sync.Mutex // guards keys
	keys map[string]lastLine
}

type lastLine struct {
	at      time.Time
	skipped int // lines since then
}

func newRateLimitedLog(log *slog.Logger) *rateLimitedLog {
	return &rateLimitedLog{log: log, keys: make(map[string]lastLine)}
}

// write logs msg unless a line of key was logged in the second before.
func (l *rateLimitedLog) write(level slog.Level, key, msg string, attrs ...slog.Attr) {
	ctx := context.Background()
	if !l.log.Enabled(ctx, level) {
		return
	}
	skipped, ok := l.take(key)
	if !ok {
		return
	}
	if skipped > 0 {
		attrs = append(attrs, slog.Int("lines_held_back", skipped))
	}
	l.log.LogAttrs(ctx, level, msg, attrs...)
}

// take reports whether a line of key may be logged now, and how many were left out before it.
func (l *rateLimitedLog) take(key string) (skipped int, ok bool) {
	now := time.Now()
	l.mu.Lock()
	defer l.mu.Unlock()
	last := l.keys[key]
	if now.Sub(last.at) < time.Second {
		l.keys[key] = lastLine{last.at, last.skipped + 1}
		return 0, false
	}
	l.keys[key] = lastLine{at: now}
	return last.skipped, true
}
