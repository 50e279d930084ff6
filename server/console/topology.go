package console

import (
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
)

// The map's geometry, in pixels.
const (
	nodeWidth, nodeHeight = 190, 44
	columnPitch, rowPitch = 250, 58
	mapMargin             = 16
	maxLabelRunes         = 24
)

// maxMapNodes keeps the map readable. The search box finds the rest.
const maxMapNodes = 200

type mapNode struct {
	Name, Label, Detail, Class, URL string
	X, Y                            int

	out, in []*mapEdge
	column  int
	placed  bool
}

type mapEdge struct {
	Class, Title, Path string
	from, to           *mapNode
}

// topology is the graph of where messages go.
type topology struct {
	Nodes         []*mapNode // those that are drawn
	Edges         []*mapEdge
	Width, Height int
	Omitted       int

	all   []*mapNode
	byKey map[string]*mapNode
	rows  int
}

func showMap(v *visit) error {
	s, err := v.snapshot()
	if err != nil {
		return err
	}
	schedules, err := v.admin.Schedules(v.ctx)
	if err != nil {
		return err
	}
	t := &topology{byKey: map[string]*mapNode{}}
	for _, q := range s.queues {
		if v.Sees(q.Name) {
			t.add("queue", v.queueNode(q))
		}
	}
	for _, q := range s.queues {
		if v.Sees(q.Name) {
			v.connectQueue(t, s, q)
		}
	}
	for _, schedule := range schedules {
		node := t.add("schedule", &mapNode{Name: schedule.Name, Detail: "schedule · " + schedule.Cron, Class: "schedule", URL: v.url("schedules")})
		t.connect(node, t.byKey["queue "+schedule.Queue], "sends", "sends to")
	}
	t.layOut(func(n *mapNode) bool { return v.matchesSearch(n.Name) })
	return v.render("map", "map", "Map", t)
}

func (v *visit) queueNode(q *queueRow) *mapNode {
	node := &mapNode{Name: q.Name, URL: v.queueURL(q.Name), Detail: "queue"}
	if _, short, ok := broker.SplitSubscription(q.Name); ok {
		node.Label, node.Detail = short, "subscription"
	}
	switch {
	case q.IsTopic():
		node.Detail, node.Class, node.URL = "topic", "topic", v.url("topic", "name", q.Name)
	case q.severity > deadLettering:
		node.Detail += " · " + q.Label
	case q.Dead > 0:
		node.Detail += " · " + compact(float64(q.Dead)) + " dead"
	case q.Backlog > 0:
		node.Detail += " · " + compact(float64(q.Backlog)) + " waiting"
	}
	if q.severity >= blocked {
		node.Class = "troubled"
	}
	return node
}

func (v *visit) connectQueue(t *topology, s *snapshot, q *queueRow) {
	node := t.byKey["queue "+q.Name]
	if topic, _, ok := broker.SplitSubscription(q.Name); ok {
		t.connect(t.byKey["queue "+topic], node, "", "fans out to")
	}
	handlers := func(monitors []api.HostMonitor, class, title string) {
		for i := range monitors {
			name := monitors[i].Plugin
			t.connect(node, t.add("plugin", &mapNode{Name: name, Detail: "plugin", Class: "plugin", URL: v.url("plugin", "name", name)}), class, title)
		}
	}
	handlers(q.Monitors, "", "is handled by")
	t.connect(node, t.byKey["queue "+q.ForwardTo], "", "forwards to")
	handlers(s.monitors[broker.FormatDeadLetterPath(q.Name)], "dead", "has its dead letters handled by")
	t.connect(node, t.byKey["queue "+q.ForwardDeadTo], "dead", "forwards dead letters to")
}

// add returns the node of that kind and name, which is n if it is new.
func (t *topology) add(kind string, n *mapNode) *mapNode {
	if known := t.byKey[kind+" "+n.Name]; known != nil {
		return known
	}
	if n.Label == "" {
		n.Label = n.Name
	}
	n.Label, n.Detail = ellipsis(n.Label, maxLabelRunes), ellipsis(n.Detail, maxLabelRunes+6)
	t.all, t.byKey[kind+" "+n.Name] = append(t.all, n), n
	return n
}

func ellipsis(text string, limit int) string {
	if runes := []rune(text); len(runes) > limit {
		return string(runes[:limit-1]) + "…"
	}
	return text
}

// connect ignores an end that does not exist or is out of scope.
func (t *topology) connect(from, to *mapNode, class, verb string) {
	if from == nil || to == nil || slices.ContainsFunc(from.out, func(e *mapEdge) bool { return e.to == to && e.Class == class }) {
		return
	}
	edge := &mapEdge{Class: class, Title: from.Name + " " + verb + " " + to.Name, from: from, to: to}
	from.out, to.in = append(from.out, edge), append(to.in, edge)
}

// layOut draws the connected components that have a wanted node, largest first. Messages flow from left to right.
func (t *topology) layOut(wanted func(*mapNode) bool) {
	components := slices.DeleteFunc(t.components(), func(c []*mapNode) bool { return !slices.ContainsFunc(c, wanted) })
	slices.SortStableFunc(components, func(a, b []*mapNode) int { return len(b) - len(a) })
	for _, component := range components {
		t.Omitted += len(component)
		if len(t.Nodes) >= maxMapNodes {
			continue
		}
		assignColumns(component)
		slices.SortStableFunc(component, func(a, b *mapNode) int { return a.column - b.column })
		for _, n := range component {
			if !n.placed && len(t.Nodes) < maxMapNodes {
				t.place(n)
			}
		}
	}
	t.Omitted -= len(t.Nodes)
	t.Height = 2*mapMargin + t.rows*rowPitch - (rowPitch - nodeHeight)
	for _, n := range t.Nodes {
		t.Width = max(t.Width, n.X+nodeWidth+mapMargin)
		for _, e := range n.out {
			if e.to.placed {
				x1, y1, x2, y2 := n.X+nodeWidth, n.Y+nodeHeight/2, e.to.X-2, e.to.Y+nodeHeight/2
				const bend = (columnPitch - nodeWidth) / 2
				e.Path = fmt.Sprintf("M%d %dC%d %d %d %d %d %d", x1, y1, x1+bend, y1, x2-bend, y2, x2, y2)
				t.Edges = append(t.Edges, e)
			}
		}
	}
}

func (t *topology) components() (components [][]*mapNode) {
	seen := map[*mapNode]bool{}
	for _, first := range t.all {
		if seen[first] {
			continue
		}
		seen[first] = true
		component := []*mapNode{first}
		for i := 0; i < len(component); i++ {
			for _, e := range slices.Concat(component[i].out, component[i].in) {
				for _, n := range []*mapNode{e.from, e.to} {
					if !seen[n] {
						seen[n], component = true, append(component, n)
					}
				}
			}
		}
		components = append(components, component)
	}
	return components
}

// assignColumns puts each node to the right of its sources. An edge that closes a cycle is ignored.
func assignColumns(component []*mapNode) {
	visited, finished := map[*mapNode]bool{}, map[*mapNode]bool{}
	var visit func(n *mapNode)
	visit = func(n *mapNode) {
		if visited[n] {
			return
		}
		visited[n] = true
		for _, e := range n.in {
			if visit(e.from); finished[e.from] {
				n.column = max(n.column, e.from.column+1)
			}
		}
		finished[n] = true
	}
	for _, n := range component {
		visit(n)
	}
}

// place puts n on the next free row. Its first target shares that row, and the others follow below.
func (t *topology) place(n *mapNode) {
	n.placed, n.X, n.Y = true, mapMargin+n.column*columnPitch, mapMargin+t.rows*rowPitch
	t.Nodes = append(t.Nodes, n)
	leaf := true
	for _, e := range n.out {
		if !e.to.placed && e.to.column > n.column && len(t.Nodes) < maxMapNodes {
			leaf = false
			t.place(e.to)
		}
	}
	if leaf {
		t.rows++
	}
}
