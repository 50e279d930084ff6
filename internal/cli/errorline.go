package cli

import (
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
)

// errorLine is what a command that failed prints on standard error under -o
// json, on one line.
type errorLine struct {
	Error api.Error `json:"error"`
}

// warningLine is a warning under -o json.
type warningLine struct {
	Warning struct {
		Message string `json:"message"`
	} `json:"warning"`
}

// newErrorJSON is err without secrets, with the code and exit code that scripts
// go by.
func (c *console) newErrorJSON(err error) api.Error {
	j := api.NewError(err)
	j.Message = oneLine(c.settings.secrets.Redact(j.Message))
	return j
}

// report prints why a command failed.
func (c *console) report(command string, args []string, err error) {
	j := c.newErrorJSON(err)
	if c.log != nil {
		c.log.Error(command+" ends", slog.Any("error", j))
		return
	}
	if c.settings.wantsJSON(args) {
		j.Message = strings.TrimPrefix(j.Message, j.Code+": ") // said once
		_ = writeJSON(c.stderr, errorLine{j})
		return
	}
	_ = printf(c.stderr, "%s: %s\n", command, j.Message)
}

// logHandler is where a command that goes on logs to.
func logHandler(w io.Writer, level slog.Level, inJSON bool) slog.Handler {
	opt := &slog.HandlerOptions{Level: level, ReplaceAttr: shortenStack}
	if inJSON {
		return slog.NewJSONHandler(jsonLines{w}, opt)
	}
	return slog.NewTextHandler(w, opt)
}

// shortenStack leaves of a failed attempt's error the first frame of its stack.
// The message keeps all of it as its last error. An error that no message keeps,
// such as that of a plugin that does not start, is logged as an error value, not
// as a text, and stays whole.
func shortenStack(_ []string, a slog.Attr) slog.Attr {
	if a.Key == "error" && a.Value.Kind() == slog.KindString {
		a.Value = slog.StringValue(firstFrame(a.Value.String()))
	}
	return a
}

// firstFrame is the text of a Go panic with the place where it happened, without
// the rest of the stack. Any other text stays as it is.
func firstFrame(text string) string {
	what, stack, found := strings.Cut(text, "\n\ngoroutine ")
	lines := strings.Split(stack, "\n") // the state, a function, its place, …
	if !found || len(lines) < 3 {
		return text
	}
	place, _, _ := strings.Cut(strings.TrimSpace(lines[2]), " ")
	return what + ", in " + lines[1] + " at " + place
}

// readyJSON is what serve prints once it handles messages.
type readyJSON struct {
	Status string `json:"status"`
}

// ready tells whoever started serve that messages are handled from now on.
func (c *console) ready(cmd *cobra.Command) error {
	if c.settings.json() {
		return writeJSON(cmd.OutOrStdout(), readyJSON{"ready"})
	}
	return printf(cmd.OutOrStdout(), "ready\n")
}
