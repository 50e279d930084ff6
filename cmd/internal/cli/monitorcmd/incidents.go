package monitorcmd

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/api"
	"parley/cmd/internal/cli/term"
	"parley/internal/english"
)

// maxIncidents keeps the table on the screen.
const maxIncidents = 10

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
	api.SortIncidents(all)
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
		if _, err := fmt.Fprintf(w, "\n%s\n  %s\n", fitted(w, i.Title+". "+i.Cause), fitted(w, next)); err != nil {
			return err
		}
	}
	return nil
}

// fitted wraps text for a terminal, and indents the lines after the first.
func fitted(w io.Writer, text string) string {
	const indent = "  "
	text, width := term.Visible(text), term.WidthOf(w)
	if width == 0 {
		return text
	}
	return strings.Join(term.WrapWords(text, width-len(indent)), "\n"+indent)
}
