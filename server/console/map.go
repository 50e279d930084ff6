package console

import (
	"parley/api"
	"parley/broker"
	"parley/server/console/internal/view"
)

func showMap(v *visit) error {
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	schedules, err := v.admin.Schedules(v.ctx)
	if err != nil {
		return err
	}
	t := &view.Map{}
	for _, q := range s.queues {
		if v.Sees(q.Name) {
			t.Add("queue", v.queueNode(q))
		}
	}
	for _, q := range s.queues {
		if v.Sees(q.Name) {
			v.connectQueue(t, s, q)
		}
	}
	for _, schedule := range schedules {
		node := t.Add("schedule", &view.Node{Name: schedule.Name, Detail: "schedule · " + schedule.Cron, Class: "schedule", URL: v.url("schedules")})
		t.Connect(node, t.Find("queue", schedule.Queue), "sends", "sends to")
	}
	t.LayOut(func(n *view.Node) bool { return v.matchesSearch(n.Name) })
	return v.render("map", "map", "Map", t)
}

func (v *visit) queueNode(q *queueRow) *view.Node {
	node := &view.Node{Name: q.Name, URL: v.queueURL(q.Name), Detail: "queue"}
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
