package validate

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// price is the cost of applying one schema, in steps. It includes the work that its subschemas do before their format is checked: type,
// const, enum, and the list of unevaluated members.
type price struct {
	fixed    int  // for any value
	beside   int  // for the subschemas applied to the same value
	below    int  // for each member or item
	names    int  // size of the patterns that each name is matched with
	pattern  int  // size of the pattern that a text is matched with
	prepares bool // whether members' schemas track unevaluated members
}

// dynamicSteps is the price of a dynamic reference, which is resolved during the check by walking the path to the value.
const dynamicSteps = 64

func priceOf(s *jsonschema.Schema) price {
	p := price{fixed: 1 + len(s.Required)/8 + len(s.Dependencies) + len(s.DependentSchemas) + len(s.DependentRequired)}
	for _, names := range s.DependentRequired {
		p.fixed += len(names) / 8
	}
	for _, dependency := range s.Dependencies {
		if names, ok := dependency.([]string); ok {
			p.fixed += len(names) / 8
		}
	}
	if s.RecursiveRef != nil || s.DynamicRef != nil {
		p.fixed += dynamicSteps
	}
	for _, other := range beside(s) {
		p.beside += early(other)
	}
	p.below = 1 + len(s.PatternProperties)
	dearest := 0
	for _, other := range below(s) {
		dearest = max(dearest, early(other))
		p.prepares = p.prepares || other.UnevaluatedItems != nil || other.UnevaluatedProperties != nil
	}
	p.below += dearest
	for pattern := range s.PatternProperties {
		p.names += sizeOf(pattern)
	}
	if s.Pattern != nil {
		p.pattern = sizeOf(s.Pattern)
	}
	return p
}

// early returns what a schema costs before its format is checked.
func early(s *jsonschema.Schema) int {
	n := 16
	if s.Const != nil {
		n += weight(*s.Const)
	}
	if s.Enum != nil {
		for _, v := range s.Enum.Values {
			n += weight(v)
		}
	}
	return n / 16
}

// weight is how much work it is to compare a value with v, in sixteenths of a step.
func weight(v any) int {
	switch v := v.(type) {
	case string:
		return 1 + len(v)/64
	case json.Number:
		return 16
	case []any:
		n := 1
		for _, item := range v {
			n += weight(item)
		}
		return n
	case map[string]any:
		n := 1
		for _, member := range v {
			n += 1 + weight(member)
		}
		return n
	}
	return 1
}

// beside returns the schemas that s applies to the very value it is applied to.
func beside(s *jsonschema.Schema) []*jsonschema.Schema {
	all := appendSchemas(nil, s.Ref, s.RecursiveRef, s.Not, s.If, s.Then, s.Else)
	if s.DynamicRef != nil {
		all = append(all, s.DynamicRef.Ref)
	}
	all = appendSchemas(all, s.AllOf...)
	all = appendSchemas(all, s.AnyOf...)
	all = appendSchemas(all, s.OneOf...)
	all = slices.AppendSeq(all, maps.Values(s.DependentSchemas))
	for _, dependency := range s.Dependencies {
		all = appendAny(all, dependency)
	}
	return all
}

// below returns the schemas that s applies to members, items and names.
func below(s *jsonschema.Schema) []*jsonschema.Schema {
	all := appendSchemas(nil, s.PropertyNames, s.UnevaluatedProperties, s.Contains, s.Items2020, s.UnevaluatedItems)
	all = appendSchemas(all, s.PrefixItems...)
	all = slices.AppendSeq(all, maps.Values(s.Properties))
	all = slices.AppendSeq(all, maps.Values(s.PatternProperties))
	all = appendAny(all, s.AdditionalProperties)
	all = appendAny(all, s.AdditionalItems)
	return appendAny(all, s.Items)
}

// appendAny appends the schemas in v, a keyword of an old dialect that allows several kinds of value.
func appendAny(all []*jsonschema.Schema, v any) []*jsonschema.Schema {
	switch v := v.(type) {
	case *jsonschema.Schema:
		return appendSchemas(all, v)
	case []*jsonschema.Schema:
		return appendSchemas(all, v...)
	}
	return all
}

func appendSchemas(all []*jsonschema.Schema, more ...*jsonschema.Schema) []*jsonschema.Schema {
	for _, s := range more {
		if s != nil {
			all = append(all, s)
		}
	}
	return all
}
