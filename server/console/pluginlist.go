package console

import (
	"cmp"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
)

type pluginRow struct {
	api.Plugin
	pluginWork
	Running  string // the deployed version if a host runs it, or else the one that a host runs; "" for none
	Rejected bool   // by some host
}

// pluginWork is what a snapshot has of a plugin.
type pluginWork struct {
	Queues            []string
	Worst             *queueRow // of those; nil if none is known
	Committed, Failed int64     // since each host began to serve the plugin
	IsLoaded          bool      // by any host; otherwise those are not known
}

// OnTrial returns the digest of the canary or shadow, or "".
func (p pluginRow) OnTrial() string {
	if p.Trial == nil || p.Trial.Status == api.TrialAborted {
		return ""
	}
	return p.Trial.SHA256
}

// IdleHosts counts the hosts that would load the plugin for a message.
func (p pluginRow) IdleHosts() (n int) {
	for _, h := range p.Hosts {
		if h.Idle {
			n++
		}
	}
	return n
}

// workByPlugin also has the plugins of templates that no host has loaded. They have the names of their queues.
func (s *snapshot) workByPlugin() map[string]pluginWork {
	all := map[string]pluginWork{}
	for _, q := range s.queues {
		if q.Template != "" {
			all[q.Name] = pluginWork{Queues: []string{q.Name}, Worst: q}
		}
	}
	for _, h := range s.hosts {
		for i := range h.Monitors {
			m := &h.Monitors[i]
			work := all[m.Plugin]
			work.IsLoaded = true
			work.Committed, work.Failed = work.Committed+m.Committed, work.Failed+m.RolledBack+m.DeadLettered
			if !slices.Contains(work.Queues, m.Name) {
				work.Queues = append(work.Queues, m.Name)
			}
			if q := s.byName[broker.ParsePath(m.Name).Entity]; q != nil && (work.Worst == nil || byTrouble(q, work.Worst) < 0) {
				work.Worst = q
			}
			all[m.Plugin] = work
		}
	}
	return all
}

func newPluginRow(p *api.Plugin, work pluginWork) pluginRow {
	row := pluginRow{Plugin: *p, pluginWork: work}
	for _, h := range p.Hosts {
		row.Rejected = row.Rejected || h.Refused != ""
		if row.Running == "" || h.SHA256 != "" && h.SHA256 == p.SHA256 {
			row.Running = h.SHA256
		}
	}
	return row
}

type pluginsPage struct {
	Plugins []pluginRow
	Pager   pager
}

func showPlugins(v *visit) error {
	order, ok := queueOrders[v.Param("sort")]
	if !ok {
		return errSortOrder
	}
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	var p pluginsPage
	work, unserved := s.workByPlugin(), &queueRow{Queue: &api.Queue{QueueState: &api.QueueState{Health: api.HealthUnknown}}}
	found, err := v.admin.ChoosePlugins(v.ctx, strings.TrimSpace(v.Param("q")), func(names []string) []string {
		slices.SortStableFunc(names, func(a, b string) int { return order(cmp.Or(work[a].Worst, unserved), cmp.Or(work[b].Worst, unserved)) })
		names, p.Pager = paginate(v, names)
		return names
	})
	if err != nil {
		return err
	}
	for i := range found {
		p.Plugins = append(p.Plugins, newPluginRow(&found[i], work[found[i].Plugin]))
	}
	return v.render("plugins", "plugins", "Plugins", p)
}
