package tracing

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// trouble logs exporter errors, at most one line of each kind per troublePause.
type trouble struct {
	log *slog.Logger

	told sync.Map // warnings about variables that were already logged

	mu   sync.Mutex // guards last and held, which are by kind
	last map[string]time.Time
	held map[string]int
}

const troublePause = time.Minute

// may reports whether a line of that kind may be written now, and how many were suppressed before. Kinds are never forgotten.
func (t *trouble) may(kind string) (now bool, held int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.last == nil {
		t.last, t.held = map[string]time.Time{}, map[string]int{}
	}
	at := time.Now()
	if last, found := t.last[kind]; found && at.Sub(last) < troublePause {
		t.held[kind]++
		return false, 0
	}
	held = t.held[kind]
	t.last[kind], t.held[kind] = at, 0
	return true, held
}

func (t *trouble) say(msg string, err error) {
	if now, held := t.may(msg); now {
		t.log.Warn(msg, slog.Any("error", err), slog.Int("lines_held_back", held))
	}
}

// export logs a failed export to the endpoint to, which is nil unless it is a collector. It probes whether the server there speaks another protocol.
func (t *trouble) export(ctx context.Context, msg string, err error, to *endpoint) {
	now, held := t.may(msg)
	if !now {
		return
	}
	all := []any{slog.Any("error", err), slog.Int("lines_held_back", held)}
	if to != nil {
		all = append(all, slog.String("endpoint", to.redacted()))
		if advice := to.advice(ctx); advice != "" {
			all = append(all, slog.String("advice", advice))
		}
	}
	t.log.Warn(msg, all...)
}
