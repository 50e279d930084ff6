package config

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"parley/broker"
	"parley/internal/text/timestamp"
)

// Value is a typed property value. 5, 1.5, true and 2026-11-30T00:00:00Z have their obvious types; anything else, or
// anything quoted, is a string. This is the only place in the file where quotes matter, since 5 and "5" differ in a
// message too.
type Value struct {
	Text string
	Type broker.PropertyType
}

// propertyTypes are those that a value without quotes can have, in the order in
// which they are tried.
var propertyTypes = []broker.PropertyType{broker.PropertyInteger, broker.PropertyFloat, broker.PropertyBoolean, broker.PropertyTime}

// MarshalYAML writes v so that it is read with the same type.
func (v Value) MarshalYAML() (any, error) {
	n := &yaml.Node{Kind: yaml.ScalarNode, Value: v.Text}
	if v.Type == broker.PropertyText {
		n.Tag = "!!str"
		looksTyped := func(t broker.PropertyType) bool { _, err := t.Value(v.Text); return err == nil }
		if slices.ContainsFunc(propertyTypes, looksTyped) {
			n.Style = yaml.DoubleQuotedStyle
		}
	}
	return n, nil
}

// typed reads a value as YAML understands it.
func (d *decoder) typed(n *yaml.Node, v *Value, key string) error {
	if n.Kind != yaml.ScalarNode {
		return d.wrong(n, "%s must be a string, a number, true, false or a timestamp, got %s", key, kindOf(n))
	}
	v.Text = n.Value
	if n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle|yaml.LiteralStyle|yaml.FoldedStyle) != 0 {
		return nil
	}
	for _, t := range propertyTypes {
		parsed, err := t.Value(n.Value)
		if err != nil || t == broker.PropertyFloat && !strings.ContainsAny(n.Value, ".eE") {
			continue
		}
		if v.Text, v.Type, err = broker.PropertyOf(parsed); err != nil {
			return d.wrong(n, "%s %v", key, err)
		}
		return nil
	}
	return nil
}

// Parameter is the value of a rule's @name: a Value, or without quotes also a duration such as 5m.
type Parameter struct {
	Value
	IsDuration  bool
	IsTimestamp bool // see broker.RuleParameter
}

func (d *decoder) parameter(n *yaml.Node, p *Parameter, key string) error {
	if err := d.typed(n, &p.Value, key); err != nil || n.Style != 0 || p.Type != broker.PropertyText {
		return err
	}
	switch span, err := ParseDuration(n.Value); {
	case err == nil:
		p.Text, p.IsDuration = span.String(), true
	case n.Tag == "!!bool":
		p.Text, p.Type = strings.ToLower(n.Value), broker.PropertyBoolean
	case isBareTimestamp(n):
		p.IsTimestamp = true
	case n.Tag == "!!timestamp":
		return d.wrong(n, "%s needs a time and a zone, such as 2030-01-01T00:00:00Z; put %s in quotes if it is a string", key, n.Value)
	}
	return nil
}

// isBareTimestamp reports whether n has no quotes, and is a timestamp in any form that the command line takes.
func isBareTimestamp(n *yaml.Node) bool {
	_, err := timestamp.Parse(n.Value)
	return n.Style == 0 && err == nil
}
