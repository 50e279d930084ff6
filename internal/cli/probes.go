package cli

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"parley/internal/buildinfo"
	"parley/server/health"
)

// listen has the host answer probes from now on, if its file says where. What
// asks for a host that nobody can ask would take it for a dead one, so a port
// that is taken ends it.
func (s *server) listen() (err error) {
	addr, page := s.file.Host.HTTP, s.file.Host.Telemetry.Prometheus
	if addr == "" {
		if s.profiles {
			return usage("--pprof requires host.http in the config file: add host: {http: 127.0.0.1:9465}")
		}
		return nil
	}
	if samePort(addr, page) && !covers(addr, page) {
		return s.file.Refuse(fmt.Errorf("prometheus %s and http %s use the same port on different interfaces: use one address for both", page, addr), "host", "telemetry", "prometheus")
	}
	s.probes, err = health.Listen(addr, health.Options{Version: buildinfo.Current(), Log: s.log, Profiles: s.profiles})
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("http %s: address already in use: stop the other program, or change the port in host.http", addr)
	case err != nil:
		return s.file.Refuse(fmt.Errorf("http %s cannot be bound: %w", addr, err), "host", "http")
	}
	return nil
}

// checkReady tells /readyz whether Redis accepts writes: a host can neither lock nor commit without them.
func (c *connection) checkReady(ctx context.Context) error {
	writer, ok := c.pinger.(interface{ CheckWritable(context.Context) error })
	if ok && writer.CheckWritable(ctx) == nil {
		return nil
	}
	if err := c.pinger.Ping(ctx); err != nil || !ok {
		return err
	}
	return health.ErrNoWrites
}

// samePort reports whether two addresses cannot both be listened on: they name
// one port, and one network or all of them.
func samePort(a, b string) bool { return covers(a, b) || covers(b, a) }

// covers reports whether who listens on a is reached at b too.
func covers(a, b string) bool {
	x, err := net.ResolveTCPAddr("tcp", a)
	if err != nil {
		return false
	}
	y, err := net.ResolveTCPAddr("tcp", b)
	if err != nil || x.Port == 0 || x.Port != y.Port {
		return false
	}
	return x.IP == nil || x.IP.IsUnspecified() || x.IP.Equal(y.IP)
}
