package manifest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/internal/config"
	"parley/internal/model/validate"
	"parley/internal/text/near"
)

// Setting describes one config key that a plugin reads. It uses JSON Schema's keywords, and applies to the string that
// the plugin gets.
type Setting struct {
	Type        string        `yaml:"type" json:"type,omitempty"`               // string (the default), integer, number or boolean
	Description string        `yaml:"description" json:"description,omitempty"` // human-readable text
	Default     *string       `yaml:"default" json:"default,omitempty"`         // nil: the key is absent unless configured
	Required    config.Switch `yaml:"required" json:"required,omitempty"`       // the operator must set it
	Enum        []string      `yaml:"enum" json:"enum,omitempty"`               // allowed values; nil: any value of the type
	Minimum     *float64      `yaml:"minimum" json:"minimum,omitempty"`
	Maximum     *float64      `yaml:"maximum" json:"maximum,omitempty"`
	MinLength   *int          `yaml:"minLength" json:"minLength,omitempty"` // characters
	MaxLength   *int          `yaml:"maxLength" json:"maxLength,omitempty"`
	Pattern     string        `yaml:"pattern" json:"pattern,omitempty"` // a regular expression that matches a part of it
}

// types maps the setting types to their descriptions in errors.
var types = map[string]string{"string": "a string", "integer": "a whole number", "number": "a number", "boolean": "true or false"}

// check rejects an invalid or contradictory setting.
func (s *Setting) check(key string) error {
	s.Type = cmp.Or(s.Type, "string")
	if types[s.Type] == "" {
		known := slices.Sorted(maps.Keys(types))
		return fmt.Errorf("type of %s must be one of %s, got %q", key, strings.Join(known, ", "), s.Type)
	}
	if s.Required && s.Default != nil {
		return fmt.Errorf("%s is required and has a default; remove one of them", key)
	}
	if _, err := s.schema(); err != nil {
		return fmt.Errorf("%s: %w", key, err)
	}
	if s.Default != nil {
		if err := s.accepts(*s.Default); err != nil {
			return fmt.Errorf("the default of %s %w", key, err)
		}
	}
	return nil
}

// value parses text as a JSON value of the setting's type.
func (s *Setting) value(text string) (any, error) {
	var v any
	wrong := fmt.Errorf("must be %s, got %q", types[s.Type], text)
	switch s.Type {
	case "", "string":
		return text, nil
	case "boolean":
		if text != "true" && text != "false" {
			return nil, wrong
		}
		return text == "true", nil
	}
	if json.Unmarshal([]byte(text), &v) != nil || text != strings.TrimSpace(text) { // reject surrounding spaces, which the plugin would get too
		return nil, wrong
	}
	_, number := v.(float64)
	_, fraction := strconv.ParseInt(text, 10, 64)
	if !number || s.Type == "integer" && fraction != nil {
		return nil, wrong
	}
	return json.Number(text), nil
}

// schema is the JSON schema of the values.
func (s *Setting) schema() (validate.Validator, error) {
	words := map[string]any{"type": s.Type}
	var enum []any
	for _, text := range s.Enum {
		v, err := s.value(text)
		if err != nil {
			return validate.Validator{}, fmt.Errorf("an entry of enum %w", err)
		}
		enum = append(enum, v)
	}
	if enum != nil {
		words["enum"] = enum
	}
	for word, n := range map[string]*float64{"minimum": s.Minimum, "maximum": s.Maximum} {
		if n != nil {
			words[word] = *n
		}
	}
	for word, n := range map[string]*int{"minLength": s.MinLength, "maxLength": s.MaxLength} {
		if n != nil {
			words[word] = *n
		}
	}
	if s.Pattern != "" {
		words["pattern"] = s.Pattern
	}
	text, err := json.Marshal(words)
	if err != nil {
		return validate.Validator{}, err
	}
	v, err := validate.Compile(validate.JSONSchema, [][]byte{text})
	if err != nil {
		return v, errors.New(strings.TrimPrefix(err.Error(), validate.ErrSchema.Error()+": "))
	}
	return v, nil
}

// accepts validates text as a value of the setting. The error text is phrased to follow the setting's name.
func (s *Setting) accepts(text string) error {
	v, err := s.value(text)
	if err != nil {
		return err
	}
	schema, err := s.schema()
	if err != nil {
		return err
	}
	body, err := json.Marshal(v)
	if err != nil {
		return err
	}
	err = schema.Check(context.Background(), body)
	if wrong, ok := errors.AsType[*validate.Error](err); ok {
		return fmt.Errorf("is invalid: %s", wrong.Reason)
	}
	return err
}

// configure returns the plugin's effective config: the stated values plus defaults. unread are stated keys that the
// manifest lacks. An error concerns key, which is "" if a required key is missing.
func (m *Manifest) configure(stated map[string]string) (all map[string]string, unread []string, key string, err error) {
	if m.Config == nil {
		return stated, nil, "", nil
	}
	all = maps.Collect(maps.All(stated)) // never nil
	for _, key := range slices.Sorted(maps.Keys(stated)) {
		s, ok := m.Config[key]
		if !ok {
			unread = append(unread, key)
			continue
		}
		if err := s.accepts(stated[key]); err != nil {
			return nil, nil, key, fmt.Errorf("config: %s %w", key, err)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(m.Config)) {
		s := m.Config[key]
		if _, ok := stated[key]; ok {
			continue
		}
		if meant := near.Name(key, unread); s.Required && meant != "" {
			return nil, nil, meant, fmt.Errorf("config has %s, which the plugin does not read; did you mean %q?", meant, key)
		}
		if s.Required {
			return nil, nil, "", fmt.Errorf("config is missing %s, which the plugin requires: add config: {%[1]s: …}%s", key, inBrackets(s.Description))
		}
		if s.Default != nil {
			all[key] = *s.Default
		}
	}
	return all, unread, "", nil
}

// inBrackets formats text as a parenthesized suffix to a sentence.
func inBrackets(text string) string {
	if text == "" {
		return ""
	}
	return " (" + text + ")"
}
