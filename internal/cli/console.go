package cli

import (
	"fmt"
	"io"
	"log/slog"
	"os"

	"golang.org/x/term"
)

// console is where one run prints what it found, warns, and asks: as people
// read it, or as JSON.
type console struct {
	settings       *settings
	stdout, stderr io.Writer
	stdin          io.Reader
	log            *slog.Logger // also takes the error that ends the command; nil: that is a line for people
}

// warn prints a warning of the broker on a line of its own.
func (c *console) warn(msg string, args ...any) {
	for i := 0; i+1 < len(args); i += 2 {
		msg += fmt.Sprintf(" (%v %v)", args[i], args[i+1])
	}
	msg = oneLine(c.settings.secrets.Redact(msg))
	if c.settings.json() {
		var line warningLine
		line.Warning.Message = msg
		_ = writeJSON(c.stderr, line)
		return
	}
	_ = printf(c.stderr, "warning: %s\n", msg)
}

// onTerminal reports whether a person is at the standard input.
func (c *console) onTerminal() bool {
	f, ok := c.stdin.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}
