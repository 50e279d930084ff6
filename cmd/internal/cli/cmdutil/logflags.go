package cmdutil

import (
	"log/slog"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/term"
)

// LogFlags say how a host writes its log.
type LogFlags struct{ format, level string }

// logLevels are the words of --log-level.
var logLevels = map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}

// Add registers the flags on cmd.
func (f *LogFlags) Add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.format, "log-format", "", "log format on standard error: text or json (default text, or json with -o json)")
	cmd.Flags().StringVar(&f.level, "log-level", "info", "minimum log level: debug, info, warn or error")
}

// Logger makes the log of cmd. In a log of JSON the error that ends the command
// is a record too.
func (f *LogFlags) Logger(d Deps, cmd *cobra.Command) (*slog.Logger, error) {
	level, known := logLevels[f.level]
	if !known {
		return nil, Usagef("%s must be debug, info, warn or error, got %q", d.Settings.nameOf("log-level"), f.level)
	}
	inJSON := d.Settings.JSON()
	switch f.format {
	case "":
	case "text", "json":
		inJSON = f.format == "json"
	default:
		return nil, Usagef("%s must be text or json, got %q", d.Settings.nameOf("log-format"), f.format)
	}
	log := slog.New(term.LogHandler(cmd.ErrOrStderr(), level, inJSON))
	if inJSON && !d.Settings.JSON() {
		d.Out.Log = log
	}
	return log, nil
}
