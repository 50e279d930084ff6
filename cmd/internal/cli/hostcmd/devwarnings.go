package hostcmd

import (
	"context"
	"log/slog"

	"parley/internal/workflow"
)

// workflowWarnings adds the warnings about workflows to a log that shows only errors. A host's other warnings repeat what dev prints.
type workflowWarnings struct {
	slog.Handler
	warn func(string, ...any)
}

func (h workflowWarnings) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}

func (h workflowWarnings) Handle(ctx context.Context, r slog.Record) error {
	if h.Handler.Enabled(ctx, r.Level) {
		return h.Handler.Handle(ctx, r)
	}
	var args []any
	isAboutWorkflow := false
	for a := range r.Attrs {
		args, isAboutWorkflow = append(args, a.Key, a.Value.Any()), isAboutWorkflow || a.Key == workflow.WarningKey
	}
	if isAboutWorkflow {
		h.warn(r.Message, args...)
	}
	return nil
}

func (h workflowWarnings) WithAttrs(attrs []slog.Attr) slog.Handler {
	return workflowWarnings{h.Handler.WithAttrs(attrs), h.warn}
}
