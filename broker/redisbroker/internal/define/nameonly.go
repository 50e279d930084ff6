package define

import (
	"reflect"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
)

// isSetBy reports whether a queue has its settings from source. The marks of earlier releases have only Sources.
func isSetBy(m catalog.Mark, source string) bool {
	return m.SetBy == source || m.SetBy == "" && slices.Equal(m.Sources, []string{source})
}

// leavesSettings reports whether d is an entry with only a name, for a queue whose settings are not this file's to reset.
func (p *plan) leavesSettings(d broker.Definition, m catalog.Mark) bool {
	wanted, _ := d.(broker.QueueSettings)
	old, exists := p.was.Get(d.Ref()).(broker.QueueSettings)
	if !exists || !p.nameOnly[old.Name] || (old.Topic == nil) != (wanted.Topic == nil) {
		return false
	}
	if isSetBy(m, p.origin.Source) {
		return len(p.othersThatState(m)) > 0
	}
	// The defaults change when a queue gets a service, and a queue that nobody has configured follows them.
	hasDefaults := broker.Altered(old, broker.DefaultQueue(old.Name, false)) == ""
	return m.IsStated || !hasDefaults || broker.Altered(old, d) == ""
}

// addName plans an entry that leaves the settings. The file becomes an owner, so that the other file's prune leaves the queue.
func (p *plan) addName(d broker.Definition, m catalog.Mark) {
	r := d.Ref()
	c := model.Change{Action: model.ActionNone, Kind: string(r.Kind), Name: r.Name}
	p.named[r] = p.was.Get(r)
	if broker.Altered(p.named[r], d) != "" {
		c.Detail = "this file only names it, so it keeps its settings"
	}
	p.changes = append(p.changes, c)
	now := m
	now.Sources, now.StatedBy = p.withOwnSource(m), slices.DeleteFunc(slices.Clone(m.StatedBy), func(s string) bool { return s == p.origin.Source })
	if others := p.othersThatState(m); len(others) > 0 && !slices.Contains(others, m.SetBy) {
		now.SetBy = others[0]
	}
	if m.By == "" || m.By == p.origin.Source { // keeps out its own earlier revisions, which may have settings
		p.stampRevision(r, &now)
	}
	if !reflect.DeepEqual(m, now) {
		p.set = append(p.set, entityWrite{catalog.MarkField(r), now})
	}
}

// withTopicsSize gives a subscription the max_message_size of a topic that its file only names.
func (p *plan) withTopicsSize(d broker.Definition) broker.Definition {
	q, _ := d.(broker.QueueSettings)
	name, _, isSubscription := broker.SplitSubscription(q.Name)
	topic, isPlanned := p.named[broker.Ref{Kind: broker.KindQueue, Name: name}].(broker.QueueSettings)
	if !isSubscription || !isPlanned || !p.nameOnly[name] {
		return d
	}
	q.MaxMessageSize = topic.MaxMessageSize
	return q
}

// withoutNamersRevision drops the revision of another file that only names a queue. It protects no settings.
func (p *plan) withoutNamersRevision(m catalog.Mark) catalog.Mark {
	if m.ByNamer && m.By != p.origin.Source && m.By != p.origin.Was {
		m.Revision, m.By, m.RolledBackTo, m.ByNamer = 0, "", nil, false
	}
	return m
}
