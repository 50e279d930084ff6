package console

import "parley/api"

type pageLink struct{ Label, URL string }

// evidencePages names the pages that explain an incident, by its section of the runbook. Every incident also leads to the plugin and the events.
var evidencePages = map[string][]string{
	"Messages are dead-lettered":   {"dead letters", "failed attempts"},
	"A send did not arrive":        {"dead letters"},
	"A workflow is parked":         {"failed jobs", "dead letters"},
	"Jobs or workflow steps fail":  {"failed jobs", "failed attempts"},
	"A conversation gets no reply": {"unanswered"},
	"Messages stay in RETRYING":    {"failed attempts"},
	"Messages expire":              {"hosts"},
	"Work makes no progress":       {"hosts"},
	"A schedule skips its runs":    {"schedules"},
	"HTTP calls fail":              {"failed attempts"},
	"HTTP calls are slow":          {"slow attempts"},
	"Messages are not consumed":    {"hosts"},
	"Transmission is stuck":        {"queues"},
	"A queue is fenced":            {"hosts"},
}

// Evidence returns the links of the first step in the repair of an incident of a queue.
func (v *visit) Evidence(queue string, incident api.Incident) (links []pageLink) {
	pages := map[string]pageLink{
		"dead letters":    {"Dead letters by cause", v.url("deadletters", "queue", queue)},
		"failed attempts": {"Failed attempts", v.url("trace", "queue", queue, "only", "failed")},
		"slow attempts":   {"Slow attempts", v.url("trace", "queue", queue, "only", "slow")},
		"failed jobs":     {"Failed jobs", v.url("jobs/search", "queue", queue, "status", "failed")},
		"unanswered":      {"Unanswered conversations", v.url("conversations", "queue", queue, "unanswered", "1")},
		"hosts":           {"Hosts and workers", v.url("hosts")},
		"schedules":       {"Schedules", v.url("schedules")},
		"queues":          {"The other queues", v.url("queues")},
	}
	r := v.Related(queue)
	for _, name := range evidencePages[incident.Runbook] {
		if hasJobs := r != nil && r.Info.Jobs.On(); hasJobs || name != "failed jobs" {
			links = append(links, pages[name])
		}
	}
	for i := 0; r != nil && i < len(r.Plugins); i++ {
		links = append(links, pageLink{"Versions and errors of " + r.Plugins[i], v.url("plugin", "name", r.Plugins[i])})
	}
	return append(links, pageLink{"Recent events", v.url("events", "queue", queue)})
}
