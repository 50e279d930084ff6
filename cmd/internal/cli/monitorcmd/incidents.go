package monitorcmd

import (
	"io"
	"slices"

	"parley/api"
	"parley/cmd/internal/cli/term"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// maxIncidents keeps the table on the screen.
const maxIncidents = 10

const indent = "  "

// printIncidents prints what the console's overview lists. In JSON a queue's incidents are in its sample, so the namespace's become warnings.
func (m *Monitor) printIncidents(ofNamespace []api.Incident, samples []api.QueueMonitor) error {
	if m.out.Settings.JSON() {
		for _, incident := range ofNamespace {
			m.out.Warn(incident.Title + ". " + incident.Cause)
		}
		return nil
	}
	all := slices.Clone(ofNamespace)
	for i := range samples {
		if samples[i].Incidents != nil {
			all = append(all, *samples[i].Incidents...)
		}
	}
	convert.SortIncidents(all)
	seen := map[api.Incident]bool{} // queues can share one
	all = slices.DeleteFunc(all, func(i api.Incident) (isRepeated bool) {
		isRepeated, seen[i] = seen[i], true
		return isRepeated
	})
	w := m.cmd.OutOrStdout()
	for n, i := range all {
		if m.goesOn && n == maxIncidents {
			return term.Printf(w, "\nand %s; --once lists all\n", english.Plural(len(all)-n, "more incident"))
		}
		next := "Next: " + i.Remedy + ". Runbook: " + i.Runbook + ", in parley docs runbook"
		lines := slices.Concat([]string{""}, fitted(w, "", i.Title+". "+i.Cause), fitted(w, indent, next))
		for _, line := range lines {
			if err := term.Printf(w, "%s\n", line); err != nil {
				return err
			}
		}
	}
	return nil
}

// fitted wraps text for a terminal. Its first line begins with prefix, and the others are indented.
func fitted(w io.Writer, prefix, text string) []string {
	lines := []string{term.Visible(text)}
	if width := term.WidthOf(w); width > 0 {
		lines = term.WrapWords(lines[0], width-len(indent))
	}
	for i := range lines {
		lines[i], prefix = prefix+lines[i], indent
	}
	return lines
}
