package term

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/api"
)

// indented makes a handler's text visible, and indents its further lines so that none passes for one of ours.
func indented(text, indent string) string {
	lines := strings.Split(strings.TrimRight(strings.ReplaceAll(text, "\t", "    "), "\n"), "\n")
	for i := range lines {
		lines[i] = Visible(lines[i])
	}
	return strings.Join(lines, "\n"+indent)
}

// WriteLogLine prints a line of a plugin's log.
func WriteLogLine(w io.Writer, l *api.PluginLogLine) error {
	origin := l.Host
	if l.MessageID != "" {
		origin += fmt.Sprintf(" %s #%d", l.MessageID, l.Attempt)
	}
	return WriteText(w, fmt.Sprintf("%s  %-5s  %s  %s\n", Cell(l.Time.Time()), Visible(strings.ToUpper(l.Level)), Visible(origin), indented(l.Text, "    ")))
}

// WriteLastOutput prints the output and stack trace of the last of these failures that has any.
func WriteLastOutput(w io.Writer, failures []api.PluginFailure) error {
	for _, f := range slices.Backward(failures) {
		if len(f.Output) == 0 && f.Stack == "" {
			continue
		}
		text := fmt.Sprintf("\noutput of attempt %d for %s, on %s\n", f.Attempt, Visible(f.MessageID), Visible(f.Host))
		if f.Truncated {
			text += "  …\n"
		}
		for _, line := range f.Output {
			label := strings.ToUpper(line.Level)
			if line.Stream != "log" {
				label = line.Stream
			}
			text += fmt.Sprintf("  %-6s  %s\n", Visible(label), indented(line.Text, "          "))
		}
		if f.Stack != "" {
			text += fmt.Sprintf("  stack   %s\n", indented(f.Stack, "          "))
		}
		return WriteText(w, text)
	}
	return nil
}
