package console

import (
	"slices"
	"strings"

	"parley/api"
)

type hostsPage struct {
	Hosts     int
	Losses    []api.Incident
	Monitors  []*monitorRow
	Pager     pager
	Workers   []api.Worker
	Databases []databaseRow

	Differences     []api.HostDifference
	MoreDifferences int
	FailedReloads   []string
}

// monitorRow is a plugin on a host, or all loaded plugins of a template.
type monitorRow struct {
	api.HostMonitor
	Loaded int // 0 for one plugin
}

// monitorRows gives a template one row, unless the user searches.
func (v *visit) monitorRows(s *snapshot, h *api.Host) (rows []*monitorRow) {
	ofTemplates := map[string]*monitorRow{}
	for i := range h.Monitors {
		m := &h.Monitors[i]
		q := s.byName[m.Name]
		if q == nil || q.Template == "" || v.Param("q") != "" {
			if v.matchesSearch(m.Host, m.Name, m.Plugin) {
				rows = append(rows, &monitorRow{HostMonitor: *m})
			}
			continue
		}
		all := ofTemplates[q.Template]
		if all == nil {
			all = &monitorRow{HostMonitor: api.HostMonitor{Host: m.Host, Name: q.Template, Plugin: strings.TrimSuffix(q.Template, "*")}}
			ofTemplates[q.Template], rows = all, append(rows, all)
		}
		all.Loaded, all.Running, all.MaxQueueReaders = all.Loaded+1, all.Running+m.Running, all.MaxQueueReaders+m.MaxQueueReaders
		all.Committed, all.RolledBack, all.DeadLettered = all.Committed+m.Committed, all.RolledBack+m.RolledBack, all.DeadLettered+m.DeadLettered
	}
	return rows
}

const maxDifferences = 20

func showHosts(v *visit, s *snapshot) error {
	hosts := v.visibleHosts(s)
	p := hostsPage{Hosts: len(hosts)}
	for _, h := range hosts {
		if len(h.Monitors) == 0 && v.matchesSearch(h.Name) {
			p.Monitors = append(p.Monitors, &monitorRow{HostMonitor: api.HostMonitor{Host: h.Name}})
		}
		p.Monitors = append(p.Monitors, v.monitorRows(s, &h)...)
	}
	incidents, err := v.admin.NamespaceIncidents(v.ctx)
	if err != nil {
		return err
	}
	p.Losses = slices.DeleteFunc(incidents, func(i api.Incident) bool { return i.Runbook != "A host was lost" })
	if p.Workers, err = v.admin.Workers(v.ctx); err != nil {
		return err
	}
	p.Workers = slices.DeleteFunc(p.Workers, func(w api.Worker) bool { return !v.matchesSearch(append([]string{w.Name, w.Client}, w.Queues...)...) })
	if p.Databases, err = v.databases(); err != nil {
		return err
	}
	if v.user.Unscoped() {
		if p.FailedReloads, err = v.admin.FailedReloads(v.ctx); err != nil {
			return err
		}
	}
	if len(hosts) > 1 && v.user.Unscoped() {
		all, err := v.admin.HostDifferences(v.ctx)
		if err != nil {
			return err
		}
		p.Differences = all[:min(len(all), maxDifferences)]
		p.MoreDifferences = len(all) - len(p.Differences)
	}
	p.Monitors, p.Pager = paginate(v, p.Monitors)
	return v.render("hosts", "hosts", "Hosts", p)
}
