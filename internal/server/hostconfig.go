package server

import (
	"cmp"
	"context"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/plugin/placement"
	"parley/internal/runner/native"
)

// newHost checks the combination of runners, so it comes before anything is applied.
func (s *Server) newHost(context.Context) (err error) {
	s.placement = placement.New(s.opt.Name, s.broker.Fleet(), s.broker)
	cfg := host.Config{
		Name: s.opt.Name, Readers: s.broker, Waker: s.placement, Maintainer: s.broker, Plugins: s.runners, Log: s.log, Now: s.broker.LocalTime,
		Lease: s.lease(), Drain: cmp.Or(s.drain(), -1), Observer: s.telemetry.Observer(), Failures: s.telemetry.Failures(),
	}
	if s.opt.Observer != nil {
		cfg.Observer = s.opt.Observer
	}
	if !s.opt.NoHeartbeat {
		cfg.Hosts = s.broker
	}
	cfg.Recorder = s.recorder.Plugin
	if !s.opt.NoApply {
		cfg.Restore = s.broker.Restore
	}
	if s.host, err = s.plugins.NewHost(cfg); err != nil {
		return invalid("%v", err)
	}
	return nil
}

func (s *Server) drain() time.Duration {
	if d := s.opt.Config.Host.Drain; d != nil {
		return max(time.Duration(*d), 0)
	}
	return host.DefaultDrain
}

func (s *Server) configuredLease() time.Duration {
	return cmp.Or(time.Duration(stated(s.opt.Config.Host.Lease)), model.DefaultLease)
}

// lease returns the lease of the host. A value outside the advised range is only a warning.
func (s *Server) lease() time.Duration {
	lease := s.configuredLease()
	switch {
	case lease < model.MinLease:
		s.log.Warn("host.lease is too short to survive a normal pause; using "+model.MinLease.String(), "lease", lease.String())
	case lease > model.MaxLease:
		s.log.Warn("host.lease is long: if this host crashes, its messages stay locked until the lease ends", "lease", lease.String())
	}
	return max(lease, model.MinLease)
}

func (s *Server) nativeHandlers() ([]host.PluginConfig, error) {
	var all []host.PluginConfig
	for _, h := range s.opt.Handlers {
		name := h.name()
		if h.Concurrency < 0 {
			return nil, invalid("the handler of queue %q: concurrency must not be negative, got %d", h.Queue, h.Concurrency)
		}
		runner, err := native.New(h.Handler, native.Options{Name: name, Timeout: h.Timeout, Log: s.log})
		if err != nil {
			return nil, invalid("the handler of queue %q: %v", h.Queue, err)
		}
		s.onClose(func(context.Context) { runner.CloseIdle(0) })
		all = append(all, host.PluginConfig{
			Name: name, Queue: h.Queue, Runner: runner, MaxReaders: h.Concurrency, MaxPostponement: h.MaxPostponement, Top: h.Top, BatchWait: h.BatchWait,
		})
	}
	return all, nil
}
