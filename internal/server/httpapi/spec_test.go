package httpapi_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
)

// spec is what tests derive from the OpenAPI document.
type spec struct {
	Paths      map[string]map[string]*specOperation
	Components struct{ Schemas map[string]*specSchema }
}

type specOperation struct {
	ID          string `json:"operationId"`
	Parameters  []struct{ Name, In string }
	RequestBody struct {
		Content map[string]struct{ Schema *specSchema }
	}
	line string // METHOD /path
}

type specSchema struct {
	Ref        string `json:"$ref"`
	Items      *specSchema
	Properties map[string]*specSchema
}

func parseSpec(t *testing.T, document []byte) *spec {
	t.Helper()
	var s spec
	must(t, json.Unmarshal(document, &s))
	return &s
}

// operations returns all operations, sorted by id.
func (s *spec) operations() (all []*specOperation) {
	for path, item := range s.Paths {
		for method, op := range item {
			op.line = strings.ToUpper(method) + " " + path
			all = append(all, op)
		}
	}
	slices.SortFunc(all, func(a, b *specOperation) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// slots returns a JSON template for the whole of a value and for each field in it, with %s in the place of that value.
func (s *spec) slots(schema *specSchema) []string {
	if schema.Ref != "" {
		schema = s.Components.Schemas[strings.TrimPrefix(schema.Ref, "#/components/schemas/")]
	}
	slots := []string{"%s"}
	if schema.Items != nil {
		for _, inner := range s.slots(schema.Items) {
			slots = append(slots, "["+inner+"]")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(schema.Properties)) {
		for _, inner := range s.slots(schema.Properties[name]) {
			slots = append(slots, `{"`+name+`":`+inner+"}")
		}
	}
	return slots
}
