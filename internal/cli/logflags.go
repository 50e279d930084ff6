package cli

import (
	"log/slog"

	"github.com/spf13/cobra"
)

// logFlags say how a host writes its log.
type logFlags struct{ format, level string }

// logLevels are the words of --log-level.
var logLevels = map[string]slog.Level{"debug": slog.LevelDebug, "info": slog.LevelInfo, "warn": slog.LevelWarn, "error": slog.LevelError}

func (f *logFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.format, "log-format", "", "log format on standard error: text or json (default text, or json with -o json)")
	cmd.Flags().StringVar(&f.level, "log-level", "info", "minimum log level: debug, info, warn or error")
}

// logger makes the log of cmd. In a log of JSON the error that ends the command
// is a record too.
func (f *logFlags) logger(c *console, cmd *cobra.Command) (*slog.Logger, error) {
	level, known := logLevels[f.level]
	if !known {
		return nil, usage("%s must be debug, info, warn or error, got %q", c.settings.nameOf("log-level"), f.level)
	}
	inJSON := c.settings.json()
	switch f.format {
	case "":
	case "text", "json":
		inJSON = f.format == "json"
	default:
		return nil, usage("%s must be text or json, got %q", c.settings.nameOf("log-format"), f.format)
	}
	log := slog.New(logHandler(cmd.ErrOrStderr(), level, inJSON))
	if inJSON && !c.settings.json() {
		c.log = log
	}
	return log, nil
}
