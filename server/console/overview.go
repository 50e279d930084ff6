package console

import (
	"slices"

	"parley/api"
	"parley/server/console/internal/view"
)

// How much the overview lists.
const (
	overviewQueues    = 12
	overviewIncidents = 6
)

// queueTable is the data of the shared template "queue-table".
type queueTable struct {
	Rows       []*queueRow
	Sparklines map[string]view.Sparkline
	Pager      pager
	Sortable   bool
	Partial    *problem // why some queues are missing
}

func (v *visit) newQueueTable(s *snapshot, rows []*queueRow) (t queueTable, err error) {
	t.Rows = rows
	if s.partial != nil && v.Unscoped() { // it names queues
		t.Partial = newProblem(s.partial)
	}
	t.Sparklines, err = v.sparklines(rows)
	return t, err
}

type overview struct {
	Queues, Troubled, Hosts int
	Backlog, Dead           int64
	Incidents               []incidentRow
	MoreIncidents           int
	Templates               []templateRow
	Charts                  []view.Chart
	Table                   queueTable
}

func showOverview(v *visit, s *snapshot) error {
	rows := v.visibleQueues(s)
	slices.SortStableFunc(rows, byTrouble)
	o := overview{Queues: len(rows), Hosts: len(v.visibleHosts(s))}
	scope := []string{}
	for _, q := range rows {
		o.Backlog, o.Dead, scope = o.Backlog+q.Backlog+q.Inbound, o.Dead+q.Dead, append(scope, q.Name)
		if q.Health != api.HealthOK {
			o.Troubled++
		}
	}
	if v.Unscoped() {
		scope = nil
	}
	incidents, err := v.incidents(s)
	if err != nil {
		return err
	}
	o.Templates = troubledTemplates(rows)
	o.Incidents, o.MoreIncidents = incidents[:min(len(incidents), overviewIncidents)], max(len(incidents)-overviewIncidents, 0)
	if o.Charts, err = v.charts(scope); err != nil {
		return err
	}
	if o.Table, err = v.newQueueTable(s, rows[:min(len(rows), overviewQueues)]); err != nil {
		return err
	}
	return v.render("overview", "overview", "Overview", o)
}

func showQueues(v *visit) error {
	order, ok := queueOrders[v.Param("sort")]
	if !ok {
		return errSortOrder
	}
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	rows := slices.DeleteFunc(v.visibleQueues(s), func(q *queueRow) bool { return !v.matchesSearch(q.Name) })
	slices.SortStableFunc(rows, order)
	rows, pager := paginate(v, rows)
	table, err := v.newQueueTable(s, rows)
	if err != nil {
		return err
	}
	table.Pager, table.Sortable = pager, true
	return v.render("queues", "queues", "Queues", table)
}
