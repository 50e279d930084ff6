package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The map's geometry, in pixels.
const (
	minNodeWidth, nodeHeight = 110, 44
	columnGap, rowPitch      = 44, 58
	mapMargin                = 16
	maxLabelRunes            = 24
)

// maxMapNodes keeps the map readable. The search box finds the rest.
const maxMapNodes = 200

// Node is a queue, topic, service, plugin, webhook or schedule.
type Node struct {
	Name, Label, Detail, Class, URL string
	X, Y, Width                     int
	IsTopic                         bool

	kind    string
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

// WithPrefix returns the nodes of a kind whose names begin with prefix.
func (t *Map) WithPrefix(kind, prefix string) (found []*Node) {
	for _, n := range t.all {
		if n.kind == kind && strings.HasPrefix(n.Name, prefix) {
			found = append(found, n)
		}
	}
	return found
}

// Add returns the node of that kind and name, which is n if it is new.
func (t *Map) Add(kind string, n *Node) *Node {
	if known := t.Find(kind, n.Name); known != nil {
		return known
	}
	if t.byKey == nil {
		t.byKey = map[string]*Node{}
	}
	n.kind, n.Label, n.Detail = kind, ellipsis(cmp.Or(n.Label, n.Name), maxLabelRunes), ellipsis(n.Detail, maxLabelRunes+6)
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
	t.fitColumns()
	for _, n := range t.Nodes {
		t.Width = max(t.Width, n.X+n.Width+mapMargin)
		for _, e := range n.out {
			if e.to.placed {
				e.Path = e.route()
				t.Edges = append(t.Edges, e)
			}
		}
	}
}

// fitColumns makes each column as wide as its longest text, so that a long chain fits the page.
func (t *Map) fitColumns() {
	const padding, labelRune, detailRune = 24, 8, 6
	widths := map[int]int{}
	for _, n := range t.Nodes {
		widths[n.column] = max(widths[n.column], minNodeWidth, padding+labelRune*cells(n.Label), padding+detailRune*cells(n.Detail))
	}
	for _, n := range t.Nodes {
		n.X, n.Width = mapMargin, widths[n.column]
		for column := range n.column {
			n.X += widths[column] + columnGap
		}
	}
}

// cells is the length of a text, in which the characters of East Asian scripts count twice.
func cells(text string) (n int) {
	const firstWide = '\u2e80'
	for _, r := range text {
		if n++; r >= firstWide {
			n++
		}
	}
	return n
}

// route returns an SVG path. An edge that goes back or skips a column runs in the gaps between nodes, so that it passes behind none.
func (e *mapEdge) route() string {
	x1, y1, x2, y2 := e.from.X+e.from.Width, e.from.Y+nodeHeight/2, e.to.X-2, e.to.Y+nodeHeight/2
	const bend, turn = columnGap / 2, mapMargin - 4
	if e.to.column == e.from.column+1 {
		return fmt.Sprintf("M%d %dC%d %d %d %d %d %d", x1, y1, x1+bend, y1, x2-bend, y2, x2, y2)
	}
	lane := e.from.Y + (nodeHeight+rowPitch)/2
	return fmt.Sprintf("M%d %dh%dV%dH%dV%dH%d", x1, y1, turn, lane, x2-turn, y2, x2)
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

// assignColumns puts each node to the right of its sources. It follows the messages from where they enter, and ignores an edge that closes a cycle.
func assignColumns(component []*Node) {
	var targetsFirst []*Node
	visited := map[*Node]bool{}
	var visit func(n *Node)
	visit = func(n *Node) {
		if !visited[n] {
			visited[n] = true
			for _, e := range n.out {
				visit(e.to)
			}
			targetsFirst = append(targetsFirst, n)
		}
	}
	entries := slices.DeleteFunc(slices.Clone(component), func(n *Node) bool { return len(n.in) > 0 })
	for _, n := range slices.Concat(entries, component) {
		visit(n)
	}
	done := map[*Node]bool{}
	for _, n := range slices.Backward(targetsFirst) {
		for _, e := range n.in {
			if done[e.from] {
				n.column = max(n.column, e.from.column+1)
			}
		}
		done[n] = true
	}
	for _, n := range entries { // an entry stands next to its nearest target
		for i, e := range n.out {
			if i == 0 || e.to.column-1 < n.column {
				n.column = e.to.column - 1
			}
		}
	}
}

// place puts n on the next free row. Its first target shares that row, and the others follow below.
func (t *Map) place(n *Node) {
	n.placed, n.Y = true, mapMargin+t.rows*rowPitch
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
