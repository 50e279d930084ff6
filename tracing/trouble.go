package tracing

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// trouble logs exporter errors, at most one line per troublePause.
type trouble struct {
	log *slog.Logger

	told sync.Map // warnings about variables that were already logged

	mu   sync.Mutex // guards last and held
	last time.Time
	held int
}

const troublePause = time.Minute

// may reports whether a line may be written now, and how many were suppressed before.
func (t *trouble) may() (now bool, held int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	at := time.Now()
	if !t.last.IsZero() && at.Sub(t.last) < troublePause {
		t.held++
		return false, 0
	}
	held = t.held
	t.last, t.held = at, 0
	return true, held
}

func (t *trouble) say(msg string, err error) {
	if now, held := t.may(); now {
		t.log.Warn(msg, slog.Any("error", err), slog.Int("lines_held_back", held))
	}
}

// export logs a failed export to the endpoint to, which is nil unless it is a collector. It probes whether the server there speaks another protocol.
func (t *trouble) export(ctx context.Context, msg string, err error, to *endpoint) {
	now, held := t.may()
	if !now {
		return
	}
	all := []any{slog.Any("error", err), slog.Int("lines_held_back", held)}
	if to != nil {
		if advice := to.advice(ctx); advice != "" {
			all = append(all, slog.String("advice", advice))
		}
	}
	t.log.Warn(msg, all...)
}
