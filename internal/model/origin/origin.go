// Package origin lets an operator's copy of a message keep the system properties that say where it came from, which no sender may write.
package origin

import (
	"maps"

	"parley/broker"
	"parley/internal/model"
)

// Properties are those of one message. nil has none.
type Properties map[string]string

// names has the plugin that sent a message, the schedule's run that it is, and the queue whose dead letter was forwarded as it.
var names = []string{model.PropertyPlugin, model.PropertyPlanned, "parley.schedule", model.PropertyDeadLetterSource}

// Of returns what a copy of m keeps.
func Of(m *broker.Message) Properties {
	kept := Properties{}
	for _, name := range names {
		if value, has := m.Properties[name]; has {
			kept[name] = value
		}
	}
	return kept
}

// AddTo returns m with these properties. m must have been validated, since the result would be rejected.
func (p Properties) AddTo(m *broker.Outgoing) *broker.Outgoing {
	if len(p) == 0 {
		return m
	}
	marked := *m
	marked.Properties = maps.Clone(p)
	maps.Copy(marked.Properties, m.Properties)
	return &marked
}
