package catalog

import (
	"maps"
	"slices"

	"parley/broker"
	"parley/internal/text/near"
)

// Names are the names of all definitions of a kind.
func (d *Known) Names(kind broker.EntityKind) []string {
	switch kind {
	case broker.KindQueue:
		return slices.Collect(maps.Keys(d.queues))
	case broker.KindService:
		return slices.Collect(maps.Keys(d.services))
	case broker.KindContract:
		return slices.Collect(maps.Keys(d.contract))
	}
	var names []string
	defs := d.Definitions()
	for _, x := range defs.All() {
		if r := x.Ref(); r.Kind == kind {
			names = append(names, r.Name)
		}
	}
	return names
}

// NotFound returns an error like base: the namespace has no such definition. Its hint says which one may have been meant.
func (d *Directory) NotFound(base *broker.Error, kind broker.EntityKind, name string) *broker.Error {
	return near.NotFound(base, broker.Ref{Kind: kind, Name: name}, d.conn.Namespace(), d.Now().Names(kind))
}

// LostToken is the error text for a lock token that holds no message.
const LostToken = "the lock token %s holds no message: it was settled, or its lock has ended and the message waits again; receive it anew"
