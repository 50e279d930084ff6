package hostcmd

import (
	"context"
	"os/signal"
	"syscall"
)

// untilHangup makes a closed terminal end dev in order, as Ctrl-C does. Under nohup, dev goes on.
func untilHangup(ctx context.Context) (context.Context, context.CancelFunc) {
	if signal.Ignored(syscall.SIGHUP) {
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}
