package view

import (
	"fmt"
	"slices"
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

// Node is a queue, topic, plugin or schedule.
type Node struct {
	Name, Label, Detail, Class, URL string
	X, Y                            int

	out, in []*mapEdge
	column  int
	placed  bool
}

type mapEdge struct {
	Class, Title, Path string
	from, to           *Node
}

// Map is the graph of where messages go.
type Map struct {
	Nodes         []*Node // those that are drawn
	Edges         []*mapEdge
	Width, Height int
	Omitted       int

	all   []*Node
	byKey map[string]*Node
	rows  int
}

// Find returns nil if there is no such node.
func (t *Map) Find(kind, name string) *Node { return t.byKey[kind+" "+name] }

// Add returns the node of that kind and name, which is n if it is new.
func (t *Map) Add(kind string, n *Node) *Node {
	if known := t.Find(kind, n.Name); known != nil {
		return known
	}
	if t.byKey == nil {
		t.byKey = map[string]*Node{}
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

// Connect ignores an end that does not exist or is out of scope.
func (t *Map) Connect(from, to *Node, class, verb string) {
	if from == nil || to == nil || slices.ContainsFunc(from.out, func(e *mapEdge) bool { return e.to == to && e.Class == class }) {
		return
	}
	edge := &mapEdge{Class: class, Title: from.Name + " " + verb + " " + to.Name, from: from, to: to}
	from.out, to.in = append(from.out, edge), append(to.in, edge)
}

// LayOut draws the connected components that have a wanted node, largest first. Messages flow from left to right.
func (t *Map) LayOut(wanted func(*Node) bool) {
	components := slices.DeleteFunc(t.components(), func(c []*Node) bool { return !slices.ContainsFunc(c, wanted) })
	slices.SortStableFunc(components, func(a, b []*Node) int { return len(b) - len(a) })
	for _, component := range components {
		t.Omitted += len(component)
		if len(t.Nodes) >= maxMapNodes {
			continue
		}
		assignColumns(component)
		slices.SortStableFunc(component, func(a, b *Node) int { return a.column - b.column })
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

func (t *Map) components() (components [][]*Node) {
	seen := map[*Node]bool{}
	for _, first := range t.all {
		if seen[first] {
			continue
		}
		seen[first] = true
		component := []*Node{first}
		for i := 0; i < len(component); i++ {
			for _, e := range slices.Concat(component[i].out, component[i].in) {
				for _, n := range []*Node{e.from, e.to} {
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
func assignColumns(component []*Node) {
	visited, finished := map[*Node]bool{}, map[*Node]bool{}
	var visit func(n *Node)
	visit = func(n *Node) {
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
func (t *Map) place(n *Node) {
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
