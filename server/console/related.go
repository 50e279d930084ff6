package console

import (
	"slices"

	"parley/broker"
)

// related is a queue with what its pages link to.
type related struct {
	*queueRow
	Plugins []string // that handle it or its dead letters
}

// Related returns nil unless path belongs to a queue that the user may see. A page is whole without its links, so errors are dropped.
func (v *visit) Related(path string) *related {
	name := broker.ParsePath(path).Entity
	if name == "" || !v.Sees(name) {
		return nil
	}
	s, err := v.snapshot()
	if err != nil || s.byName[name] == nil || s.byName[name].IsTopic() {
		return nil
	}
	r := &related{queueRow: s.byName[name]}
	for _, m := range slices.Concat(s.monitors[name], s.monitors[broker.FormatDeadLetterPath(name)]) {
		if !slices.Contains(r.Plugins, m.Plugin) {
			r.Plugins = append(r.Plugins, m.Plugin)
		}
	}
	return r
}
