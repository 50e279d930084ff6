package host

import (
	"context"
	"log/slog"
	"sync/atomic"
)

// pluginLog writes the host's log lines about one plugin on its queue, and keeps the last error for the monitor.
type pluginLog struct {
	queue, plugin string
	log           *slog.Logger
	limited       *rateLimitedLog
	errors        *atomic.Int64
	lastErr       atomic.Value // a string
	lastFetchErr  atomic.Value // a string
	failedFetches atomic.Int64 // in a row
}

func (l *pluginLog) named(attrs []slog.Attr) []slog.Attr {
	return append([]slog.Attr{slog.String("queue", l.queue), slog.String("plugin", l.plugin)}, attrs...)
}

func (l *pluginLog) write(level slog.Level, text string, attrs ...slog.Attr) {
	l.log.LogAttrs(context.Background(), level, text, l.named(attrs)...)
}

// writeLimited logs at most one line of a kind each second.
func (l *pluginLog) writeLimited(level slog.Level, kind, text string, attrs ...slog.Attr) {
	l.limited.write(level, kind+" "+l.queue, text, l.named(attrs)...)
}

// failed counts an error and logs it.
func (l *pluginLog) failed(what string, err error) {
	l.errors.Add(1)
	l.lastErr.Store(err.Error())
	l.writeLimited(slog.LevelError, "error", what, slog.Any("error", err))
}

func (l *pluginLog) clearError() { l.lastErr.Store("") }

func (l *pluginLog) lastError() string {
	text, _ := l.lastErr.Load().(string)
	return text
}

// fetchError returns why the plugin's readers get no messages, or "". A single failure may be that of a connection.
func (l *pluginLog) fetchError() string {
	const persistent = 3
	if l.failedFetches.Load() < persistent {
		return ""
	}
	text, _ := l.lastFetchErr.Load().(string)
	return text
}

func (l *pluginLog) fetchFailed(err error) {
	l.lastFetchErr.Store(err.Error())
	l.failedFetches.Add(1)
}

func (l *pluginLog) fetched() { l.failedFetches.Store(0) }
