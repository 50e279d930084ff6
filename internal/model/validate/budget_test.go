package validate

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// tree is a tree with two shapes of a node, both of which lead to the next level: each level doubles the ways to try.
const tree = `{"$ref": "#/$defs/n", "$defs": {"n": {"%s": [
	{"type": "object", "properties": {"kids": {"items": {"$ref": "#/$defs/n"}}}, "required": ["kids"%s},
	{"type": "object", "properties": {"kids": {"items": {"$ref": "#/$defs/n"}}}, "required": ["kids"]},
	{"type": "string"}]}}}`

// Whether the first shape is ruled out before its kids are looked at, or after.
const (
	soon = `, "size"]`
	late = `], "not": {"maxProperties": 1}`
)

func nested(levels int, open, leaf, end string) string {
	return strings.Repeat(open, levels) + leaf + strings.Repeat(end, levels)
}

func TestJSONSchemaGivesUp(t *testing.T) {
	tier.Slow(t)
	long := strings.Repeat("a", 100_000)
	tests := []struct{ name, schema, body string }{
		{"two ways at each level", fmt.Sprintf(tree, "anyOf", late), nested(20, `{"kids":[`, `5`, `]}`)},
		{"as deep as a body may be", fmt.Sprintf(tree, "anyOf", late), nested(127, `{"kids":[`, `5`, `]}`)},
		{"and the body matches", fmt.Sprintf(tree, "anyOf", late), nested(60, `{"kids":[`, `"x"`, `]}`)},
		{"exactly one way", fmt.Sprintf(tree, "oneOf", late), nested(60, `{"kids":[`, `"x"`, `]}`)},
		{"every way", `{"allOf": [{"items": {"$ref": "#"}}, {"items": {"$ref": "#"}}]}`, nested(60, `[`, `5`, `]`)},
		{"an old dialect", strings.Replace(fmt.Sprintf(tree, "anyOf", late), "{", `{"$schema": "http://json-schema.org/draft-07/schema#", `, 1), nested(60, `{"kids":[`, `5`, `]}`)},
		{
			"an anchor that is found while it runs",
			`{"$dynamicAnchor": "n", "allOf": [{"items": {"$dynamicRef": "#n"}}, {"items": {"$dynamicRef": "#n"}}]}`,
			nested(60, `[1,`, `"a"`, `]`),
		},
		{"a condition and its consequence", `{"if": {"items": {"$ref": "#"}}, "then": {"items": {"$ref": "#"}}}`, nested(60, `[`, `5`, `]`)},
		{
			"a list of what nobody looked at",
			`{"anyOf": [{"properties": {"a": {"$ref": "#"}}}, {"patternProperties": {"a": {"$ref": "#"}}}], "unevaluatedProperties": {"type": "null"}}`,
			nested(60, `{"z":null,"a":`, `5`, `}`),
		},
		{
			"a pattern on a long text, often",
			`{"anyOf": [{"items": {"$ref": "#"}, "minItems": 3}, {"items": {"$ref": "#"}, "type": "array"}, {"pattern": "(a|b|ab){200}c", "type": "string"}]}`,
			nested(10, `[`, `"`+long+`"`, `]`),
		},
		{
			"a pattern on a long name, often",
			`{"allOf": [{"patternProperties": {"(a|b|ab){200}c": true}}, {"patternProperties": {"(a|b|ab){201}c": true}}, {"patternProperties": {"(a|b|ab){202}c": true}}]}`,
			`{"` + long + `": 1}`,
		},
		{
			"a long list of values, often",
			`{"items": {"items": {"enum": [` + strings.Repeat(`1e300,`, 10_000) + `0]}}}`,
			`[[` + strings.Repeat(`1,`, 20_000) + `1]]`,
		},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			check(t, compile(t, JSONSchema, test.schema), test.body, "given up after", "steps")
		})
	}
}

// A refusal that is known before its place is says so: the library makes all errors or none.
func TestJSONSchemaRefusesWithoutAPlace(t *testing.T) {
	v := compile(t, JSONSchema, fmt.Sprintf(tree, "anyOf", soon))
	check(t, v, nested(1, `{"kids":[`, `5`, `]}`), "missing property 'size'")
	for _, levels := range []int{14, 18, 20, 60, 127} {
		check(t, v, nested(levels, `{"kids":[`, `5`, `]}`), "does not match", "ambiguous")
	}
	check(t, v, nested(127, `{"kids":[`, `"x"`, `]}`))
}

// What is in proportion to the body passes, however large it is.
func TestJSONSchemaTakesLargeBodies(t *testing.T) {
	line := `{"id": "O-12", "lines": [{"qty": 2}, {"qty": 3}], "total": 12.34}`
	list := compile(t, JSONSchema, `{"items": {"$ref": "urn:order"}}`, strings.Replace(orderSchema, "{", `{"$id": "urn:order", `, 1), lineSchema)
	check(t, list, `[`+strings.Repeat(line+",", 20_000)+line+`]`)
	check(t, list, `[`+strings.Repeat(line+",", 20_000)+`{"id": 1}]`, "does not match")
	check(t, compile(t, JSONSchema, `{"type": "array"}`), `[{"`+strings.Repeat("n", 500_000)+`": [`+strings.Repeat("1,", 200_000)+`1]}]`)
}

// Of items that differ only in their nesting the library takes each for every other first.
func TestJSONSchemaUniqueItems(t *testing.T) {
	v := compile(t, JSONSchema, `{"uniqueItems": true}`)
	var items []string
	for i := range 1 << 14 {
		var b strings.Builder
		for bit := range 14 {
			b.WriteString([]string{`[1],`, `[[1]],`}[i>>bit&1])
		}
		items = append(items, "["+b.String()+"1]")
	}
	check(t, v, "["+strings.Join(items, ",")+"]")
	check(t, v, "["+strings.Join(items, ",")+","+items[7]+"]", "items at 7 and 16384 are equal")
	for _, body := range []string{`[1, "1", true, null, [], {}, [[]], {"a": []}, "", "null", [1], {"a": 1}, {"b": 1}, ["a", "b"], ["ab"], [1, 2], [12]]`, `[1]`, `[]`} {
		check(t, v, body)
	}
	for _, body := range []string{`[1, 1.0]`, `[10, 1e1]`, `[{"a": 1, "b": 2}, {"b": 2, "a": 1.0}]`, `[null, null]`, `["a", "\u0061"]`} {
		check(t, v, body, "items at 0 and 1 are equal")
	}
}

func TestJSONSchemaEndsWithItsContext(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	v := compile(t, JSONSchema, fmt.Sprintf(tree, "anyOf", late))
	cancel()
	for range 100 { // more often than there are schemas to use at once: each is given back
		if err := v.Check(ctx, []byte(nested(60, `{"kids":[`, `5`, `]}`))); !errors.Is(err, context.Canceled) {
			t.Fatalf("got %v", err)
		}
	}
	check(t, v, `"x"`)
}

func TestSchemasThatWouldTakeTooLong(t *testing.T) {
	list := func(n int, format string) string {
		parts := make([]string, n)
		for i := range parts {
			parts[i] = fmt.Sprintf(format, i, i+1)
		}
		return strings.Join(parts, ",")
	}
	tests := []struct{ name, schema, says string }{
		{"too many parts", `{"$defs": {` + list(MaxSchemaParts, `"a%d": {"$ref": "#/$defs/a%d"}`) + `}}`, "more than 10000 objects"},
		{"too many choices", `{"anyOf": [` + strings.Repeat("true,", MaxSchemaParts) + `true]}`, "more than 10000 objects"},
		{"references into other places", `{"properties": {` + list(MaxStrayRefs+1, `"a%d": {"$ref": "#/components/schemas/a%d"}`) + `}}`, "under $defs"},
		{"a long chain", `{"$ref": "#/$defs/a0", "$defs": {` + list(1000, `"a%d": {"$ref": "#/$defs/a%d"}`) + `, "a1000": {}}}`, "more than 64 schemas"},
		{"a circle", `{"$ref": "#/$defs/a", "$defs": {"a": {"allOf": [{"$ref": "#/$defs/b"}]}, "b": {"$ref": "#/$defs/a"}}}`, "in a circle"},
		{"itself", `{"$ref": "#"}`, "in a circle"},
		{"a circle of anchors", `{"$dynamicAnchor": "a", "anyOf": [{"$dynamicRef": "#a"}, true]}`, "in a circle"},
		{"a circle of not", `{"not": {"$ref": "#"}}`, "in a circle"},
		{"a circle behind a condition", `{"$defs": {"a": {"if": {"type": "string"}, "else": {"$ref": "#"}}}, "oneOf": [{"$ref": "#/$defs/a"}]}`, "in a circle"},
		{"a circle for some bodies", `{"dependentSchemas": {"a": {"$ref": "#"}}}`, "in a circle"},
		{"a long pattern", `{"pattern": "` + strings.Repeat("a", MaxPatternBytes+1) + `"}`, "at most 4096"},
		{"large patterns", `{"properties": {` + list(1000, `"a%d": {"pattern": ".{1000}%d"}`) + `}}`, "262144 instructions"},
		{"a dialect among the schemas", `{"$schema": "urn:mine"}`, "only the published dialects"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			_, err := Compile(JSONSchema, [][]byte{[]byte(test.schema)})
			if !errors.Is(err, ErrSchema) || !strings.Contains(err.Error(), test.says) {
				t.Errorf("got %.300v, want %q in it", err, test.says)
			}
		})
	}
}

func TestStrayReferences(t *testing.T) {
	for _, ref := range []string{"#", "urn:a", "#anchor", "#/$defs/a", "#/definitions/a/properties/b", "urn:a#/properties/items/items/not", "#/items/0/anyOf/1", "#/items/anyOf/1"} {
		if isStray(ref) {
			t.Errorf("%s is taken for a place of its own", ref)
		}
	}
	for _, ref := range []string{"#/components/schemas/a", "#/$defs", "#/$defs/a/x", "urn:a#/a"} {
		if !isStray(ref) {
			t.Errorf("%s is taken for a place of schemas", ref)
		}
	}
	v := compile(t, JSONSchema, `{"$ref": "#/components/schemas/a", "components": {"schemas": {"a": {"type": "string"}}}}`)
	check(t, v, `"x"`)
	check(t, v, `1`, "string")
}

// A dynamic reference may lead where no other reference does: what stands there counts too.
func TestSchemasBehindAnchorsAreCounted(t *testing.T) {
	v := compile(t, JSONSchema,
		`{"$ref": "urn:list", "$defs": {"twice": {"$dynamicAnchor": "T", "allOf": [{"items": {"$dynamicRef": "urn:list#T"}}, {"items": {"$dynamicRef": "urn:list#T"}}]}}}`,
		`{"$id": "urn:list", "items": {"$dynamicRef": "#T"}, "$defs": {"any": {"$dynamicAnchor": "T"}}}`)
	check(t, v, `[[1], 2]`)
	check(t, v, nested(60, `[`, `5`, `]`), "given up after")
}

// What refers to itself below a key or an item ends where the body does.
func TestSchemasOfTreesAreAccepted(t *testing.T) {
	for _, below := range []string{
		`"properties": {"next": {"$ref": "#"}}`, `"items": {"$ref": "#"}`, `"prefixItems": [{"$ref": "#"}]`, `"additionalProperties": {"$ref": "#"}`,
		`"patternProperties": {"^k": {"$ref": "#"}}`, `"contains": {"$ref": "#"}, "type": "array"`, `"unevaluatedProperties": {"$ref": "#"}`, `"propertyNames": {"$ref": "#"}`,
		`"$defs": {"node": {"anyOf": [{"type": "string"}, {"properties": {"kids": {"items": {"$ref": "#/$defs/node"}}}}]}}, "$ref": "#/$defs/node"`,
	} {
		if _, err := Compile(JSONSchema, [][]byte{[]byte("{" + below + "}")}); err != nil {
			t.Errorf("%s: %v", below, err)
		}
	}
}
