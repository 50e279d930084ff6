package monitorcmd

import (
	"slices"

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
		all = append(all, samples[i].Incidents...)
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
		if err := term.Printf(w, "\n%s. %s\n  Next: %s. Runbook: %s, in parley docs runbook\n", i.Title, i.Cause, i.Remedy, i.Runbook); err != nil {
			return err
		}
	}
	return nil
}
