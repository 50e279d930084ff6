package cli

import (
	"context"
	"log/slog"
	"time"

	"parley/admin"
	"parley/internal/buildinfo"
	"parley/tracing"
)

// telemetryPatience is how long what was traced last may take to be exported at
// the end.
const telemetryPatience = 5 * time.Second

// telemetry starts the exporters that the file names. Both off: it exports
// nothing and costs nothing.
func (s *server) telemetry(ctx context.Context, c *connection) (*tracing.Telemetry, error) {
	t := s.file.Host.Telemetry
	opt := tracing.Options{
		OTLP: t.OTLP, Prometheus: t.Prometheus, Namespace: s.opt.namespace, Log: s.log, Version: buildinfo.Current().String(), Getenv: s.settings.getenv, OneTrace: t.Attempts == "child",
		Instance: hostName(), GlobalErrorHandler: true,
		Keep:    c.trail.KeepSteps,
		Measure: c.meter.Measure,
		Check:   c.checkReady,
	}
	if s.probes != nil {
		opt.Page = s.probes.ShowMetrics
		if samePort(s.file.Host.HTTP, t.Prometheus) {
			opt.Prometheus = "" // it has the page already
		}
	}
	tel, err := tracing.Setup(ctx, opt)
	if err != nil {
		return nil, s.file.Refuse(err, "host", "telemetry", "otlp")
	}
	s.records.Use(tel)
	if f := tel.ScriptObserver(); f != nil {
		c.meter.ObserveScripts(f)
	}
	return tel, nil
}

// endTelemetry exports what is left. It has its own time: the context of the
// run has ended.
func (s *server) endTelemetry(tel *tracing.Telemetry) {
	ctx, cancel := context.WithTimeout(context.Background(), telemetryPatience)
	defer cancel()
	if err := tel.Shutdown(ctx); err != nil {
		s.log.Warn("telemetry shutdown failed", slog.Any("error", err))
	}
}

// traced has what a command sends make a span, if the standard variables of
// OpenTelemetry say where spans go. end exports them.
func (c *connector) traced(ctx context.Context, b *connection) (end func(), err error) {
	log := slog.New(logHandler(c.out.stderr, slog.LevelInfo, c.settings.json()))
	tel, err := tracing.Setup(ctx, tracing.Options{
		Namespace: b.opt.namespace, Log: log, Version: buildinfo.Current().String(), Getenv: c.settings.getenv, SpansOnly: true, NoRetry: true, GlobalErrorHandler: true, Keep: b.trail.KeepSteps,
	})
	if err != nil {
		return nil, err
	}
	b.Sender, b.Dialogs = tel.Sender(b.Sender), tel.Dialogs(b.Dialogs)
	b.Client = b.Client.WithTracer(tel)
	b.Admin = admin.New(b.Client)
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), telemetryPatience)
		defer cancel()
		if err := tel.Shutdown(ctx); err != nil {
			log.Warn("telemetry shutdown failed", slog.Any("error", err))
		}
	}, nil
}
