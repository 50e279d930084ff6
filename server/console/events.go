package console

import (
	"slices"
	"strings"

	"parley/admin"
	"parley/api"
)

// maxEventPages bounds the list, which is read from its newest event for every page.
const maxEventPages = 20

type eventsPage struct {
	Types  []string
	Events []api.Event
	Pager  pager
	Capped bool
}

func showEvents(v *visit) error {
	p := eventsPage{Types: admin.EventTypes()}
	query := api.EventQuery{Last: min(v.pageNumber()*pageSize+1, maxEventPages*pageSize)}
	if kind := v.Param("type"); kind != "" {
		query.Types = []string{kind}
	}
	if queue := strings.TrimSpace(v.Param("queue")); queue != "" {
		query.Queues = []string{queue}
	}
	err := v.admin.Events(v.ctx, query, func(e api.Event) bool {
		p.Events = append(p.Events, e)
		return true
	})
	if err != nil && newProblem(err).Outage {
		return err
	} else if err != nil {
		v.reject(err)
	}
	slices.Reverse(p.Events)
	if p.Events, p.Pager = paginate(v, p.Events); p.Pager.Total == query.Last {
		p.Pager.Total, p.Capped = 0, p.Pager.Next == "" // the total is unknown
	}
	return v.render("events", "events", "Events", p)
}
