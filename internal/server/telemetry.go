package server

import (
	"cmp"
	"context"
	"log/slog"

	"parley/internal/config"
	"parley/internal/diagnose/observe"
	"parley/internal/model"
	"parley/internal/system/buildinfo"
	"parley/tracing"
)

func (s *Server) startTelemetry(ctx context.Context) (err error) {
	if s.telemetry, err = tracing.NewPipeline(ctx, s.telemetryOptions()); err != nil {
		return s.opt.Config.Refuse(err, "host", "telemetry", "otlp")
	}
	s.onClose(func(ctx context.Context) {
		if err := s.telemetry.Shutdown(ctx); err != nil {
			s.log.Warn("telemetry shutdown failed", slog.Any("error", err))
		}
	})
	s.tasks = append(s.tasks, func(ctx context.Context) {
		go s.telemetry.ExportDeadLetters(ctx, s.broker.ExportUnattempted) // not awaited, so that a silent node cannot delay a shutdown
	})
	s.nameServices(s.opt.Config)
	s.records.Use(s.telemetry)
	s.recorder = s.startRecorder()
	s.client = s.client.WithTelemetry(observe.By(workerTelemetry{s.telemetry, s.recorder}))
	if observe := s.telemetry.ScriptObserver(); observe != nil {
		s.broker.ObserveScripts(observe)
	}
	return nil
}

func (s *Server) telemetryOptions() tracing.PipelineOptions {
	if s.opt.Observer != nil {
		return tracing.PipelineOptions{Log: s.log}
	}
	opt, h := s.opt.Telemetry, &s.opt.Config.Host
	opt.OTLP, opt.Prometheus = cmp.Or(opt.OTLP, h.Telemetry.OTLP), cmp.Or(opt.Prometheus, h.Telemetry.Prometheus)
	opt.OneTrace = opt.OneTrace || h.Telemetry.Attempts == "child"
	opt.CompactSpans = opt.CompactSpans || h.Telemetry.Spans != "full"
	opt.Namespace, opt.Instance, opt.Version = s.broker.Namespace(), s.opt.Name, buildinfo.Current().String()
	opt.Log, opt.Getenv = s.log, s.opt.Getenv
	opt.Keep, opt.Measure, opt.Check = s.broker.KeepSteps, s.measure, s.checkRedis
	opt.GroupOf, opt.ClaimIncreases = s.broker.TemplatePlugins().GroupOf, s.broker.ClaimIncreases
	if s.probes != nil {
		opt.Page = s.probes.ShowMetrics
		if samePort(h.HTTP, opt.Prometheus) {
			opt.Prometheus = "" // the probes' listener serves /metrics already
		}
	}
	return opt
}

func (s *Server) nameServices(f *config.File) {
	byQueue := map[string]string{}
	for i := range f.Plugins {
		if p := &f.Plugins[i]; p.ServiceName != "" {
			byQueue[p.Queue] = p.ServiceName
		}
	}
	for i := range f.PluginTemplates {
		if t := &f.PluginTemplates[i]; t.ServiceName != "" {
			byQueue[t.Name] = t.ServiceName
		}
	}
	s.telemetry.NameServices(byQueue)
}

func (s *Server) pools() []model.PoolInfo {
	var all []model.PoolInfo
	for _, db := range s.databases {
		all = append(all, db.Pool())
	}
	return all
}
