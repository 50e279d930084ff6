// Package hidden lets a public type carry a value that only Parley's own packages can reach.
package hidden

// Field holds the value. A type embeds it under an unexported alias, and so gains no exported field or method.
type Field[T any] struct{ value T }

func (f *Field[T]) hidden() *T { return &f.value }

// Owner is a pointer to a type that embeds a Field.
type Owner[T any] interface{ hidden() *T }

// Of returns the value of an owner, to read or to set.
func Of[T any](owner Owner[T]) *T { return owner.hidden() }
