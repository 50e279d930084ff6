package view

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"parley/api"
)

// Group is a row of the table of dead letters.
type Group struct {
	api.DeadLetterGroup        // of one of its causes, with the count and times of all, and the first of their queues
	Value               string // of the parameter that selects it
	Queues              int
}

// Groupings give the value by which each mode groups. A mode is named after the parameter that filters by it.
var Groupings = map[string]func(*api.DeadLetterGroup) string{
	"group":   func(g *api.DeadLetterGroup) string { return g.Group },
	"reason":  func(g *api.DeadLetterGroup) string { return g.Reason },
	"type":    func(g *api.DeadLetterGroup) string { return g.MessageType },
	"queue":   func(g *api.DeadLetterGroup) string { return g.Queue },
	"version": func(g *api.DeadLetterGroup) string { return g.Digest },
	"error":   func(g *api.DeadLetterGroup) string { return g.Pattern },
}

// Regroup merges the causes of a search by a mode, largest first.
func Regroup(causes []api.DeadLetterGroup, mode string) []*Group {
	byValue, counted := map[string]*Group{}, map[[2]string]bool{}
	for _, c := range causes {
		value := cmp.Or(Groupings[mode](&c), api.NoValue)
		g := byValue[value]
		if g == nil {
			g = &Group{DeadLetterGroup: c, Value: value}
			g.Count, byValue[value] = 0, g
		}
		g.Count += c.Count
		if c.First.Time().Before(g.First.Time()) {
			g.First = c.First
		}
		if c.Last.Time().After(g.Last.Time()) {
			g.Last = c.Last
		}
		if key := [2]string{c.Queue, value}; !counted[key] {
			counted[key], g.Queue, g.Queues = true, min(g.Queue, c.Queue), g.Queues+1
		}
	}
	return slices.SortedFunc(maps.Values(byValue), func(a, b *Group) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), strings.Compare(a.Value, b.Value))
	})
}
