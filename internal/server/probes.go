package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"parley/internal/model"
	"parley/internal/server/health"
	"parley/internal/system/buildinfo"
)

// listen serves probes on host.http, if set. A port that is taken is an error, because an orchestrator would consider the host dead.
func (s *Server) listen(context.Context) (err error) {
	addr, page := s.opt.Config.Host.HTTP, s.opt.Config.Host.Telemetry.Prometheus
	if addr == "" {
		if s.opt.Profiles {
			return invalid("--pprof requires host.http in the config file: add host: {http: 127.0.0.1:9465}")
		}
		return nil
	}
	if samePort(addr, page) && !covers(addr, page) {
		return s.opt.Config.Refuse(fmt.Errorf("prometheus %s and http %s use the same port on different interfaces: use one address for both", page, addr), "host", "telemetry", "prometheus")
	}
	s.probes, err = health.Listen(addr, health.Options{Version: buildinfo.Current(), Log: s.log, Profiles: s.opt.Profiles})
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("http %s: address already in use: stop the other program, or change the port in host.http", addr)
	case err != nil:
		return s.opt.Config.Refuse(fmt.Errorf("http %s cannot be bound: %w", addr, err), "host", "http")
	}
	s.onClose(func(context.Context) { s.probes.Close() })
	return nil
}

// checkReady is what /readyz asks of Redis.
func (s *Server) checkReady(ctx context.Context) error {
	tokens := make(chan error, 1)
	go func() { tokens <- s.checkTokens(ctx) }() // a frozen master can use up the time of either check
	return cmp.Or(s.checkRedis(ctx), <-tokens)
}

// checkRedis tells whether Redis accepts writes: a host can neither lock nor commit without them.
func (s *Server) checkRedis(ctx context.Context) error {
	if s.loginRejected.Load() {
		return health.ErrCredentials
	}
	if s.broker.CheckWritable(ctx) == nil {
		return nil
	}
	if err := s.broker.Ping(ctx); err != nil {
		return err
	}
	return health.ErrNoWrites
}

// checkTokens fails if this host serves the API and cannot read the tokens, which one master of a Cluster has.
func (s *Server) checkTokens(ctx context.Context) error {
	if s.api == nil {
		return nil
	}
	if _, err := s.broker.AccessTokens(ctx, model.AccessTokenSet{}); err != nil {
		return health.ErrNoTokens
	}
	return nil
}

// samePort reports whether listeners on a and b would conflict.
func samePort(a, b string) bool { return covers(a, b) || covers(b, a) }

// covers reports whether a listener on a also accepts connections to b.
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
