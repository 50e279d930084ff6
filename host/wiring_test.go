package host

import (
	"cmp"
	"reflect"
	"slices"
	"testing"
)

// holds returns the path by which a value of type from can hold one of type target, or "". It does not look behind functions and interfaces.
func holds(from, target reflect.Type, seen map[reflect.Type]bool) string {
	if from == target {
		return " is a " + target.Name()
	}
	if seen[from] {
		return ""
	}
	seen[from] = true
	switch from.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Chan:
		return holds(from.Elem(), target, seen)
	case reflect.Map:
		return cmp.Or(holds(from.Key(), target, seen), holds(from.Elem(), target, seen))
	case reflect.Struct:
		for field := range from.Fields() {
			if path := holds(field.Type, target, seen); path != "" {
				return "." + field.Name + path
			}
		}
	}
	return ""
}

func TestNoPartHoldsItsOwnerOrAnotherPart(t *testing.T) {
	forbid := func(parts []any, owners ...any) {
		for _, part := range parts {
			for _, other := range slices.Concat(parts, owners) {
				from, target := reflect.TypeOf(part).Elem(), reflect.TypeOf(other).Elem()
				if path := holds(from, target, map[reflect.Type]bool{}); from != target && path != "" {
					t.Error(from.Name() + path)
				}
			}
		}
	}
	forbid([]any{new(activation), new(reader), new(delivery), new(attempts), new(reporter)}, new(monitor), new(Host))
	forbid([]any{new(poller), new(maintenance), new(restorer), new(heartbeat)}, new(Host))
}
