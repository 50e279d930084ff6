package console

import (
	"slices"

	"parley/api"
)

type hostsPage struct {
	Hosts     int
	Monitors  []*api.HostMonitor
	Pager     pager
	Workers   []api.Worker
	Databases []databaseRow

	Differences     []api.HostDifference
	MoreDifferences int
	FailedReloads   []string
}

const maxDifferences = 20

func showHosts(v *visit) error {
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	hosts := v.visibleHosts(s)
	p := hostsPage{Hosts: len(hosts)}
	for _, h := range hosts {
		if len(h.Monitors) == 0 && v.matchesSearch(h.Name) {
			p.Monitors = append(p.Monitors, &api.HostMonitor{Host: h.Name})
		}
		for i := range h.Monitors {
			if m := &h.Monitors[i]; v.matchesSearch(m.Host, m.Name, m.Plugin) {
				p.Monitors = append(p.Monitors, m)
			}
		}
	}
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
