package host

import (
	"context"
	"log/slog"
	"time"

	"parley/internal/model"
)

// recordHistory competes with the other hosts for each sample of the traffic history, until ctx ends.
func recordHistory(ctx context.Context, history model.History, log *slog.Logger) {
	tick := time.Tick(time.Second)
	for {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		// A lost sample is only a gap in a chart, and the heartbeat already warns when the broker fails.
		if err := history.RecordHistory(ctx); err != nil && ctx.Err() == nil {
			log.Debug("failed to record the traffic history", slog.Any("error", err))
		}
	}
}
