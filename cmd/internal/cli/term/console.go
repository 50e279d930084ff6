package term

import (
	"fmt"
	"io"
	"log/slog"

	"parley/api"
	"parley/internal/runner/redact"
	"parley/internal/text/english"
)

// OutputOptions are the global flags and the environment, as far as they affect output.
type OutputOptions struct {
	Output  string // table or json
	Wide    bool
	Getenv  func(string) string
	Secrets redact.Redactor // removes passwords from errors and warnings
}

// JSON reports whether the output format is JSON.
func (o *OutputOptions) JSON() bool { return o.Output == "json" }

// Console is where one run prints what it found, warns, and asks: as people
// read it, or as JSON.
type Console struct {
	Settings       *OutputOptions
	Stdout, Stderr io.Writer
	Stdin          io.Reader
	Log            *slog.Logger // also takes the error that ends the command; nil: that is a line for people
	Target         string       // what the command is connected to, for prompts
}

// Warn prints a warning of the broker on a line of its own.
func (c *Console) Warn(msg string, args ...any) {
	for i := 0; i+1 < len(args); i += 2 {
		msg += fmt.Sprintf(" (%v %v)", args[i], args[i+1])
	}
	msg = oneLine(c.Settings.Secrets.Redact(msg))
	if c.Settings.JSON() {
		var line warningLine
		line.Warning.Message = msg
		_ = WriteJSON(c.Stderr, line)
		return
	}
	_ = Printf(c.Stderr, "warning: %s\n", msg)
}

// WarnAll prints a warning for each text that is not empty.
func (c *Console) WarnAll(texts ...string) {
	for _, text := range texts {
		if text != "" {
			c.Warn(text)
		}
	}
}

// OnTerminal reports whether a person is at the standard input.
func (c *Console) OnTerminal() bool { return isTerminal(c.Stdin) }

// WarnSkipped reports messages on which --where could not be evaluated.
func (c *Console) WarnSkipped(s api.Skipped) {
	if s.Count > 0 {
		c.Warn(english.Plural(s.Count, "message")+" skipped: the condition could not be evaluated", "first", s.First)
	}
}
