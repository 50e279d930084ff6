package host

import (
	"context"
	"log/slog"
	"time"

	"parley/internal/system/sleep"
)

// RestoreFunc defines the entities of a namespace again, after the broker has lost them.
type RestoreFunc func(ctx context.Context) error

// restorer calls Config.Restore when the broker does not know an entity any more.
type restorer struct {
	define     RestoreFunc
	onRestored func()
	log        *slog.Logger
	limitedLog *rateLimitedLog
	requests   signal
}

// request asks for the entities to be restored. It never blocks.
func (r *restorer) request() { r.requests.send() }

// run restores on request until ctx ends, at most once a second.
func (r *restorer) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-r.requests:
		}
		if r.define == nil {
			continue
		}
		r.restore(ctx)
		if !sleep.For(ctx, time.Second) {
			return
		}
	}
}

// restore defines the entities again and has every queue polled.
func (r *restorer) restore(ctx context.Context) {
	err := r.define(ctx)
	switch {
	case err == nil:
		r.log.Warn("entities were missing in the broker and have been recreated")
		r.onRestored()
	case ctx.Err() == nil:
		r.limitedLog.write(slog.LevelError, "restore", "entities are missing in the broker and could not be recreated", slog.Any("error", err))
	}
}
