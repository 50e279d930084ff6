// Package fence has what a database tells the Redis broker about its part in the recovery fence.
package fence

import "slices"

// Database is one database of a host.
type Database struct {
	Name   string
	Source string // its identity; "" until the host has connected to it
	Scope  Scope
}

// Scope says which queues the receipts of a database can change. The zero value reaches none.
type Scope struct {
	Queues  []string // those of its handlers; * stands for all
	Targets []string // the queues and topics that they or the outbox may send to, each a name or a prefix with *
}

// Everything is the scope of a database of which nothing is known.
func Everything() Scope { return Scope{Queues: []string{"*"}} }

// Union returns a scope that reaches what s or other does. Equal unions have equal lists.
func (s Scope) Union(other Scope) Scope {
	merge := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	return Scope{Queues: merge(s.Queues, other.Queues), Targets: merge(s.Targets, other.Targets)}
}

// Equal reports whether d and other are the same in every field.
func (d *Database) Equal(other *Database) bool {
	hasSameScope := slices.Equal(d.Scope.Queues, other.Scope.Queues) && slices.Equal(d.Scope.Targets, other.Scope.Targets)
	return d.Name == other.Name && d.Source == other.Source && hasSameScope
}
