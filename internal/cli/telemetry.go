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
