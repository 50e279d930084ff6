package cmdutil

import (
	"context"
	"log/slog"
	"time"

	"parley/admin"
	"parley/cmd/internal/cli/term"
	"parley/internal/diagnose/observe"
	"parley/internal/hidden/inclient"
	"parley/internal/system/buildinfo"
	"parley/tracing"
)

// telemetryPatience is how long what was traced last may take to be exported at
// the end.
const telemetryPatience = 5 * time.Second

// traced has what a command sends make a span, if the standard variables of
// OpenTelemetry say where spans go. end exports them.
func (c *Connector) traced(ctx context.Context, b *Connection) (end func(), err error) {
	log := slog.New(term.LogHandler(c.Out.Stderr, slog.LevelInfo, c.Settings.JSON()))
	tel, err := tracing.NewPipeline(ctx, tracing.PipelineOptions{
		Namespace: b.Opt.Namespace, Log: log, Version: buildinfo.Current().String(), Getenv: c.Settings.Getenv, SpansOnly: true, NoRetry: true, GlobalErrorHandler: true, Keep: inclient.Store(b.Client).KeepSteps,
	})
	if err != nil {
		return nil, err
	}
	b.Client = b.Client.WithTelemetry(observe.By(tel))
	b.Admin = admin.New(b.Client)
	return func() {
		ctx, cancel := context.WithTimeout(context.Background(), telemetryPatience)
		defer cancel()
		if err := tel.Shutdown(ctx); err != nil {
			log.Warn("telemetry shutdown failed", slog.Any("error", err))
		}
	}, nil
}
