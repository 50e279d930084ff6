package host

import (
	"context"
	"log/slog"

	"parley/internal/system/sleep"
)

// listen takes wake-ups until ctx ends. When the subscription breaks, it subscribes again and has every queue polled, since any wake-up may have been
// missed.
func (h *Host) listen(ctx context.Context) {
	var pauses backoff
	for {
		err := h.cfg.Waker.Wakes(ctx, h.wake)
		if ctx.Err() != nil {
			return
		}
		h.limitedLog.write(slog.LevelError, "wakes", "wake-ups were interrupted", slog.Any("error", err))
		if !sleep.For(ctx, pauses.pause()) {
			return
		}
		h.poller.pollNow()
	}
}
