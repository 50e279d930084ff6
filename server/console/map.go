package console

import (
	"maps"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/server/console/internal/view"
)

func showMap(v *visit, s *snapshot) error {
	schedules, err := v.admin.Schedules(v.ctx)
	if err != nil {
		return err
	}
	wiring, err := v.admin.Wiring(v.ctx)
	if err != nil {
		return err
	}
	t := &view.Map{}
	for _, q := range s.queues {
		isIdleCustomer := q.Template != "" && q.Backlog+q.Dead == 0 && len(q.Incidents)+len(q.Monitors) == 0
		if isIdleCustomer && v.Sees(q.Name) && v.Param("q") == "" {
			t.Add("template", &view.Node{Name: q.Template, Detail: "its idle plugins", Class: "plugin", URL: v.url("plugins", "q", strings.TrimSuffix(q.Template, "*"))})
		} else if v.Sees(q.Name) {
			t.Add("queue", v.queueNode(q))
		}
	}
	for _, q := range s.queues {
		if t.Find("queue", q.Name) != nil {
			v.connectQueue(t, s, q)
		}
	}
	for _, schedule := range schedules {
		node := t.Add("schedule", &view.Node{Name: schedule.Name, Detail: "schedule · " + schedule.Cron, Class: "schedule", URL: v.url("schedules")})
		t.Connect(node, t.Find("queue", schedule.Queue), "sends", "sends to")
	}
	for _, hook := range wiring.Webhooks {
		target := t.Find("queue", hook.Queue)
		node := &view.Node{Name: hook.Name, Detail: "webhook", Class: "webhook", URL: v.queueURL(hook.Queue)}
		t.Connect(t.Add("webhook", node), target, "", "delivers to")
	}
	for _, plugin := range slices.Sorted(maps.Keys(wiring.Grants)) {
		connectGrants(t, plugin, wiring.Grants[plugin])
	}
	t.LayOut(func(n *view.Node) bool { return v.matchesSearch(n.Name) })
	return v.render("map", "map", "Map", t)
}

func (v *visit) queueNode(q *queueRow) *view.Node {
	node := &view.Node{Name: q.Name, URL: v.queueURL(q.Name), Detail: "queue", IsTopic: q.IsTopic()}
	if _, short, ok := broker.SplitSubscription(q.Name); ok {
		node.Label, node.Detail = short, "subscription"
	}
	switch {
	case q.IsTopic():
		node.Detail, node.Class, node.URL = "topic", "topic", v.url("topic", "name", q.Name)
	case q.severity() > severityOf(api.HealthFailing):
		node.Detail += " · " + q.Label()
	case q.Dead > 0:
		node.Detail += " · " + view.Compact(float64(q.Dead)) + " dead"
	case q.Backlog > 0:
		node.Detail += " · " + view.Compact(float64(q.Backlog)) + " waiting"
	}
	if q.Tone() == "bad" {
		node.Class = "troubled"
	}
	return node
}

func (v *visit) connectQueue(t *view.Map, s *snapshot, q *queueRow) {
	node := t.Find("queue", q.Name)
	if topic, _, ok := broker.SplitSubscription(q.Name); ok {
		t.Connect(t.Find("queue", topic), node, "", "fans out to")
	}
	for _, name := range q.Services {
		service := &view.Node{Name: name, Detail: "service", Class: "service", URL: v.url("conversations", "service", name)}
		t.Connect(t.Add("service", service), node, "", "receives on")
	}
	handlers := func(monitors []api.HostMonitor, class, title string) {
		for i := range monitors {
			name := monitors[i].Plugin
			t.Connect(node, t.Add("plugin", &view.Node{Name: name, Detail: "plugin", Class: "plugin", URL: v.url("plugin", "name", name)}), class, title)
		}
	}
	handlers(q.Monitors, "", "is handled by")
	t.Connect(node, t.Find("queue", q.ForwardTo), "", "forwards to")
	handlers(s.monitors[broker.FormatDeadLetterPath(q.Name)], "dead", "has its dead letters handled by")
	t.Connect(node, t.Find("queue", q.ForwardDeadTo), "dead", "forwards dead letters to")
}

// grantTargets has the capabilities that let a handler reach another node, with that node's kind.
var grantTargets = map[string]struct{ kind, verb string }{
	"queue": {"queue", "may send to"}, "topic": {"queue", "may publish to"}, "signal": {"queue", "may signal the jobs of"},
	"service": {"service", "may begin dialogs with"},
}

// connectGrants leaves out a grant for every name, which would connect everything.
func connectGrants(t *view.Map, plugin string, grants []string) {
	node := t.Find("plugin", plugin)
	for _, grant := range grants {
		capability, pattern, _ := strings.Cut(grant, ":")
		target, isSend := grantTargets[capability]
		prefix, isPrefix := strings.CutSuffix(pattern, "*")
		switch {
		case !isSend || prefix == "":
		case !isPrefix:
			t.Connect(node, t.Find(target.kind, pattern), "sends", target.verb)
		default:
			for _, to := range t.WithPrefix(target.kind, prefix) {
				_, _, isSubscription := broker.SplitSubscription(to.Name)
				fitsCapability := to.IsTopic == (capability == "topic")
				if fitsCapability && !isSubscription {
					t.Connect(node, to, "sends", target.verb)
				}
			}
		}
	}
}
