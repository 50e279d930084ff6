package console

import (
	"slices"
	"strings"

	"parley/api"
)

// incidentRow is an incident with the page on which its repair begins.
type incidentRow struct {
	api.Incident
	Queue *queueRow // nil: it is the namespace's
	More  int       // other plugins of its queue's template that have one of its kind
}

// incidents returns those of the system that the user may see, the worst first. The worst stands for all of its kind in a template.
func (v *visit) incidents(s *snapshot) (rows []incidentRow, err error) {
	shared, err := v.admin.NamespaceIncidents(v.ctx)
	for _, incident := range shared {
		rows = append(rows, incidentRow{Incident: incident})
	}
	type kind struct{ template, health, runbook string }
	seen, places := map[api.Incident]bool{}, map[kind]int{} // queues can share one
	for _, q := range s.queues {
		for _, incident := range q.Incidents {
			if !v.Sees(q.Name) || seen[incident] || incident.IsPluginsOwn {
				continue
			}
			seen[incident] = true
			k := kind{q.Template, incident.Health, incident.Runbook}
			if at, isListed := places[k]; isListed && q.Template != "" {
				rows[at].More++
				if byTrouble(q, rows[at].Queue) < 0 {
					rows[at].Incident, rows[at].Queue = incident, q
				}
				continue
			}
			places[k], rows = len(rows), append(rows, incidentRow{Incident: incident, Queue: q})
		}
	}
	slices.SortStableFunc(rows, func(a, b incidentRow) int { return severityOf(b.Health) - severityOf(a.Health) })
	return rows, err
}

// templateRow sums up the incidents that are the own of a template's plugins.
type templateRow struct {
	Name              string
	Plugins, Troubled int
	ByHealth          map[string]int // by the worst of each plugin
	Worst             incidentRow
}

// Prefix begins the names of its plugins.
func (t templateRow) Prefix() string { return strings.TrimSuffix(t.Name, "*") }

// troubledTemplates takes queues with the worst first.
func troubledTemplates(queues []*queueRow) (rows []templateRow) {
	plugins := map[string]int{}
	for _, q := range queues {
		plugins[q.Template]++
	}
	for _, q := range queues {
		own := slices.IndexFunc(q.Incidents, func(i api.Incident) bool { return i.IsPluginsOwn })
		if own < 0 {
			continue
		}
		at := slices.IndexFunc(rows, func(t templateRow) bool { return t.Name == q.Template })
		worst := incidentRow{Incident: q.Incidents[own], Queue: q}
		if at < 0 {
			at, rows = len(rows), append(rows, templateRow{Name: q.Template, Plugins: plugins[q.Template], ByHealth: map[string]int{}, Worst: worst})
		}
		if urgencyOf(q.Template, worst.Health) > urgencyOf(q.Template, rows[at].Worst.Health) { // the system's trouble may have put another queue first
			rows[at].Worst = worst
		}
		rows[at].Troubled++
		rows[at].ByHealth[q.Incidents[own].Health]++
	}
	return rows
}
