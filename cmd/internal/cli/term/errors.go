package term

import (
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/internal/model/convert"
)

// ErrorLine is what a command that failed prints on standard error under -o
// json, on one line.
type ErrorLine struct {
	Error api.Error `json:"error"`
}

// warningLine is a warning under -o json.
type warningLine struct {
	Warning struct {
		Message string `json:"message"`
	} `json:"warning"`
}

// RedactedError is err without secrets, with the code and exit code that scripts
// go by.
func (c *Console) RedactedError(err error) api.Error {
	j := convert.Error(err)
	j.Message = oneLine(c.Settings.Secrets.Redact(j.Message))
	return j
}

// Report prints why a command failed.
func (c *Console) Report(command string, inJSON bool, err error) {
	j := c.RedactedError(err)
	if c.Log != nil {
		c.Log.Error(command+" ends", slog.Any("error", j))
		return
	}
	if inJSON {
		j.Message = strings.TrimPrefix(j.Message, j.Code+": ") // said once
		_ = WriteJSON(c.Stderr, ErrorLine{j})
		return
	}
	_ = Printf(c.Stderr, "%s: %s\n", command, j.Message)
}

// LogHandler is where a command that goes on logs to.
func LogHandler(w io.Writer, level slog.Level, inJSON bool) slog.Handler {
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
		a.Value = slog.StringValue(FirstFrame(a.Value.String()))
	}
	return a
}

// FirstFrame is the text of a Go panic with the place where it happened, without
// the rest of the stack. Any other text stays as it is.
func FirstFrame(text string) string {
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

// Ready tells whoever started serve that messages are handled from now on.
func (c *Console) Ready(cmd *cobra.Command) error {
	return c.Result(cmd, readyJSON{"ready"}, "ready\n")
}
