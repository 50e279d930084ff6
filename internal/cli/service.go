package cli

import (
	"context"
	"log/slog"

	"parley/cmd/runtime/systemd"
	"parley/host"
)

// underSystemd tells the service manager, if one has started this process, that
// the host runs, when it drains, and that it is alive until the function that
// is returned is called.
func (s *server) underSystemd(ctx context.Context, h *host.Host) (end func()) {
	m := systemd.FromEnvironment(s.settings.getenv)
	tell := func(state string) {
		if err := m.Tell(state); err != nil {
			s.log.Warn("failed to notify the service manager", slog.String("state", state), slog.Any("error", err))
		}
	}
	tell(systemd.Ready)
	context.AfterFunc(ctx, func() { tell(systemd.Stopping) })
	return m.Watch(func() { h.Monitors() })
}
