package validate

import (
	"fmt"
	"strings"

	"github.com/santhosh-tekuri/jsonschema/v6"
)

// schemaSize sums what the compile time depends on. That time is quadratic in the number of parts, with another pass over all of them
// for each reference to a non-schema location.
type schemaSize struct {
	parts int
	stray map[string]bool
}

// add counts a document and rejects it if a limit is exceeded. It also rejects a dialect that is one of the schemas, which would be
// applied to them without any bound.
func (c *schemaSize) add(v any) error {
	switch v := v.(type) {
	case bool:
		c.parts++
	case map[string]any:
		c.parts++
		if dialect, ok := v["$schema"].(string); ok && !isDialect(dialect) {
			return fmt.Errorf("$schema %.200q: only the published dialects are known; one of your own is not among the schemas that apply to schemas", dialect)
		}
		if ref, ok := v["$ref"].(string); ok && isStray(ref) {
			c.stray[ref] = true
		}
		for _, member := range v {
			if err := c.add(member); err != nil {
				return err
			}
		}
	case []any:
		for _, item := range v {
			if err := c.add(item); err != nil {
				return err
			}
		}
	}
	switch {
	case c.parts > MaxSchemaParts:
		return fmt.Errorf("more than %d objects, true and false in the schemas", MaxSchemaParts)
	case len(c.stray) > MaxStrayRefs:
		return fmt.Errorf("more than %d references to places of your own; put what they mean under $defs", MaxStrayRefs)
	}
	return nil
}

// places maps the keywords that hold schemas to the number of JSON pointer segments that lead to a schema.
var places = map[string]int{
	"additionalProperties": 1, "additionalItems": 1, "propertyNames": 1, "contains": 1, "not": 1, "if": 1, "then": 1, "else": 1,
	"unevaluatedProperties": 1, "unevaluatedItems": 1, "contentSchema": 1, "items": 1,
	"properties": 2, "patternProperties": 2, "definitions": 2, "$defs": 2, "dependencies": 2, "dependentSchemas": 2,
	"allOf": 2, "anyOf": 2, "oneOf": 2, "prefixItems": 2,
}

// isStray reports whether a reference points outside the standard schema locations.
func isStray(ref string) bool {
	_, pointer, ok := strings.Cut(ref, "#/")
	if !ok {
		return false
	}
	for names := strings.Split(pointer, "/"); len(names) > 0; {
		n := places[names[0]]
		if n == 0 || n > len(names) {
			return true
		}
		if names[0] == "items" && len(names) > 1 && places[names[1]] == 0 {
			n = 2 // a list of them, in old dialects
		}
		names = names[n:]
	}
	return false
}

// isDialect reports whether url names a dialect that is published.
func isDialect(url string) bool {
	url = strings.TrimSuffix(url, "#")
	url = strings.TrimPrefix(strings.TrimPrefix(url, "http://"), "https://")
	switch url {
	case "json-schema.org/schema", "json-schema.org/draft/2020-12/schema", "json-schema.org/draft/2019-09/schema",
		"json-schema.org/draft-07/schema", "json-schema.org/draft-06/schema", "json-schema.org/draft-04/schema":
		return true
	}
	return false
}

// anchored makes the compiler record the possible targets of dynamic references, which the library exposes only to vocabularies.
func anchored(compiler *jsonschema.Compiler) *[]*jsonschema.Schema {
	var all []*jsonschema.Schema
	compiler.RegisterVocabulary(&jsonschema.Vocabulary{
		URL: "urn:parley:meter",
		Compile: func(ctx *jsonschema.CompilerContext, schema map[string]any) (jsonschema.SchemaExt, error) {
			if _, ok := schema["$dynamicAnchor"]; ok {
				all = append(all, ctx.Enqueue(nil))
			}
			return nil, nil
		},
	})
	compiler.AssertVocabs()
	return &all
}

// reach returns the schemas reachable from any of from.
func reach(from ...*jsonschema.Schema) []*jsonschema.Schema {
	var all []*jsonschema.Schema
	seen := map[*jsonschema.Schema]bool{}
	for len(from) > 0 {
		s := from[len(from)-1]
		from = from[:len(from)-1]
		if !seen[s] {
			seen[s] = true
			all = append(all, s)
			from = append(append(from, beside(s)...), below(s)...)
		}
	}
	return all
}

// checkChains rejects schemas that apply each other to the same value in a cycle, or more than MaxSchemaChain deep. A cycle matches
// nothing, and a deep chain would take that many stack frames for each level of a body.
func checkChains(all []*jsonschema.Schema) error {
	c := chains{length: map[*jsonschema.Schema]int{}, anchors: map[string][]*jsonschema.Schema{}}
	for _, s := range all {
		if s.DynamicAnchor != "" {
			c.anchors[s.DynamicAnchor] = append(c.anchors[s.DynamicAnchor], s)
		}
		if s.RecursiveAnchor {
			c.recursive = append(c.recursive, s)
		}
	}
	for _, s := range all {
		if _, err := c.of(s, 1); err != nil {
			return err
		}
	}
	return nil
}

// chains memoizes the length of the longest chain from each schema; 0 while it is being computed.
type chains struct {
	length    map[*jsonschema.Schema]int
	anchors   map[string][]*jsonschema.Schema // possible targets of dynamic references
	recursive []*jsonschema.Schema            // possible targets of recursive references
}

// next returns the schemas that s may lead to for the same value.
func (c *chains) next(s *jsonschema.Schema) []*jsonschema.Schema {
	all := beside(s)
	if s.DynamicRef != nil {
		all = append(all, c.anchors[s.DynamicRef.Anchor]...)
	}
	if s.RecursiveRef != nil {
		all = append(all, c.recursive...)
	}
	return all
}

func (c *chains) of(s *jsonschema.Schema, depth int) (int, error) {
	length, known := c.length[s]
	switch {
	case known && length == 0:
		return 0, fmt.Errorf("the schema at %s refers to itself in a circle for one and the same value, so it says nothing; refer to it below properties or items", at(s))
	case known:
		return length, nil
	case depth > MaxSchemaChain:
		return 0, tooLong(s)
	}
	c.length[s] = 0
	longest := 1
	for _, other := range c.next(s) {
		below, err := c.of(other, depth+1)
		if err != nil {
			return 0, err
		}
		longest = max(longest, below+1)
	}
	if longest > MaxSchemaChain {
		return 0, tooLong(s)
	}
	c.length[s] = longest
	return longest, nil
}

func tooLong(s *jsonschema.Schema) error {
	return fmt.Errorf("%s is part of more than %d schemas that lead to each other for one value", at(s), MaxSchemaChain)
}

// at returns a schema's location, without the internal base address.
func at(s *jsonschema.Schema) string {
	_, pointer, _ := strings.Cut(s.Location, "#")
	return whole(pointer)
}
