package config

import (
	"encoding"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"parley/internal/text/near"
	"parley/internal/text/timestamp"
)

// decoder fills a File from a document's nodes. The YAML package's own decoder names no key in its errors, and reads a
// string such as null as absent. Here a string is exactly what the file says.
type decoder struct {
	merging string   // the name of an environment
	slips   []string // see warnOfSlip

	blank error // see noteBlank. It counts only in a config file, and there only in the selected environment

	name string // of the file
}

// wrong returns an error at n. Its text begins with the key.
func (d *decoder) wrong(n *yaml.Node, format string, args ...any) error {
	return refuse(d.name, n.Line, format, args...)
}

// tags are the accepted YAML tags: those that only restate a value's type.
var tags = []string{"", "!!str", "!!int", "!!float", "!!bool", "!!null", "!!seq", "!!map", "!!merge", "!!timestamp"}

// behind resolves n if it is an alias.
func (d *decoder) behind(n *yaml.Node, key string) (*yaml.Node, error) {
	n = unaliased(n)
	if !slices.Contains(tags, n.Tag) {
		return nil, d.wrong(n, "%s has the unsupported tag %s; remove it", key, n.Tag)
	}
	return n, nil
}

// value decodes n into to. An empty value, or a null for anything but a string, counts as an absent key.
func (d *decoder) value(n *yaml.Node, to reflect.Value, key string) error {
	n, err := d.behind(n, key)
	if err != nil {
		return err
	}
	if n.Tag == "!!null" && to.Kind() != reflect.String && to.Type() != reflect.TypeFor[*Jobs]() { // a bare "jobs:" turns jobs on
		return nil
	}
	if to.Kind() == reflect.Pointer {
		to.Set(reflect.New(to.Type().Elem()))
		to = to.Elem()
	}
	switch v := to.Addr().Interface().(type) {
	case *Parameter:
		return d.parameter(n, v, key)
	case *Value:
		return d.typed(n, v, key)
	case encoding.TextUnmarshaler:
		return d.scalar(n, to, key)
	}
	switch to.Kind() {
	case reflect.Struct:
		return d.fields(n, to, key)
	case reflect.Slice:
		return d.list(n, to, key)
	case reflect.Map:
		return d.texts(n, to, key)
	}
	return d.scalar(n, to, key)
}

// scalar decodes a scalar node.
func (d *decoder) scalar(n *yaml.Node, to reflect.Value, key string) error {
	if n.Kind != yaml.ScalarNode {
		remedy := ""
		if n.Kind == yaml.MappingNode && to.Kind() == reflect.String {
			remedy = "; quote a string that contains a colon"
		}
		return d.wrong(n, "%s must be %s, got %s%s", key, wanted(to.Type()), kindOf(n), remedy)
	}
	var err error
	switch v := to.Addr().Interface().(type) {
	case *time.Time:
		if *v, err = timestamp.Parse(n.Value); err != nil {
			err = fmt.Errorf("must be %s, got %q", wanted(to.Type()), n.Value)
		}
	case encoding.TextUnmarshaler:
		err = v.UnmarshalText([]byte(n.Value))
	case *string:
		*v = n.Value
	case *int:
		*v, err = parseWhole(n.Value)
	case *float64:
		*v, err = parseNumber(n.Value)
	default:
		return fmt.Errorf("%s: the key %s has the type %T, which decode does not know", d.name, key, v)
	}
	if err != nil {
		return d.wrong(n, "%s %v", key, err)
	}
	return nil
}

func (d *decoder) list(n *yaml.Node, to reflect.Value, key string) error {
	if n.Kind != yaml.SequenceNode {
		return d.wrong(n, "%s must be a sequence (a list), got %s", key, kindOf(n))
	}
	all := reflect.MakeSlice(to.Type(), len(n.Content), len(n.Content))
	if to.Type().Elem().Kind() == reflect.Struct {
		key = "an entry of " + key
	}
	for i, v := range n.Content {
		if err := d.value(v, all.Index(i), key); err != nil {
			return err
		}
	}
	to.Set(all)
	return nil
}

// texts decodes a mapping with user-defined keys.
func (d *decoder) texts(n *yaml.Node, to reflect.Value, key string) error {
	if n.Kind != yaml.MappingNode && to.Type().Elem() == reflect.TypeFor[Secret]() {
		return d.wrong(n, "%s must be a mapping such as {TOKEN: env:TOKEN}", key) // do not quote the value, which may be a secret
	}
	pairs, err := d.pairs(n, key)
	if err != nil {
		return err
	}
	all := reflect.MakeMapWithSize(to.Type(), len(pairs))
	for _, p := range pairs {
		v := reflect.New(to.Type().Elem()).Elem()
		if err := d.value(p.value, v, key+" "+p.name); err != nil {
			return err
		}
		all.SetMapIndex(reflect.ValueOf(p.name), v)
	}
	to.Set(all)
	return nil
}

// mappingExamples are for the settings that people tend to write as a single value.
var mappingExamples = map[reflect.Type]string{
	reflect.TypeFor[RateLimit](): "{rate: 50/s}",
	reflect.TypeFor[Fairness]():  "{key: tenant}",
	reflect.TypeFor[Jobs]():      "{} or {retention: 24h}",
}

// fields decodes a mapping into a struct.
func (d *decoder) fields(n *yaml.Node, to reflect.Value, key string) error {
	if example, ok := mappingExamples[to.Type()]; ok && n.Kind != yaml.MappingNode {
		return d.wrong(n, "%s must be a mapping such as %s, got %s", key, example, kindOf(n))
	}
	pairs, err := d.pairs(n, key)
	if err != nil {
		return err
	}
	field, _ := keysOf(to.Type())
	for _, p := range pairs {
		i, ok := field[p.name]
		if !ok {
			return d.wrong(p.key, "unknown key %q; %s", p.name, keyHint(to.Type(), p.name))
		}
		d.noteBlank(p, to.Type().FieldByIndex(i))
		if err := d.value(p.value, to.FieldByIndex(i), p.name); err != nil {
			return err
		}
	}
	return nil
}

// keysOf returns the field of each key of a struct type, embedded ones included, and the keys in order.
func keysOf(t reflect.Type) (field map[string][]int, keys []string) {
	field = map[string][]int{}
	for _, f := range reflect.VisibleFields(t) {
		if tag, _, _ := strings.Cut(f.Tag.Get("yaml"), ","); tag != "" {
			field[tag], keys = f.Index, append(keys, tag)
		}
	}
	return field, keys
}

// keyHint is the remedy for a key that the struct type t lacks. The key may be one level too high, as rate_limit is on a topic
// and max_concurrency on a queue.
func keyHint(t reflect.Type, key string) string {
	field, known := keysOf(t)
	if t == reflect.TypeFor[File]() && strings.HasPrefix(key, "env") {
		return `did you mean "environments"? The key env belongs in an entry of plugins`
	}
	var parents []string
	for _, parent := range known {
		of := t.FieldByIndex(field[parent]).Type
		if of.Kind() == reflect.Slice {
			parent = "an entry of " + parent
		}
		if of.Kind() == reflect.Slice || of.Kind() == reflect.Pointer {
			of = of.Elem()
		}
		if of.Kind() != reflect.Struct {
			continue
		}
		if inner, _ := keysOf(of); inner[key] != nil {
			parents = append(parents, parent)
		}
	}
	if n := len(parents); n == 1 || n == 2 { // a key such as name fits nearly anywhere
		return near.Hint(key, known, "it belongs in "+strings.Join(parents, " or "))
	}
	return near.Hint(key, known, "expected one of: "+strings.Join(known, ", "))
}

type pair struct {
	key, value *yaml.Node
	name       string
}

// pairs returns a mapping's keys and values. Merged keys (<<) apply unless the mapping has them itself.
func (d *decoder) pairs(n *yaml.Node, key string) ([]pair, error) {
	if n.Kind != yaml.MappingNode {
		remedy := ""
		if strings.Contains(n.Value, ":") {
			remedy = "; put a space after the colon"
		}
		return nil, d.wrong(n, "%s must be a mapping (key: value), got %s%s", key, kindOf(n), remedy)
	}
	var all, merged []pair
	line := map[string]int{}
	for i := 0; i+1 < len(n.Content); i += 2 {
		k, err := d.behind(n.Content[i], key)
		if err != nil {
			return nil, err
		}
		at, value := n.Content[i].Line, n.Content[i+1]
		switch {
		case k.Tag == "!!merge":
			more, err := d.merged(value, key)
			if err != nil {
				return nil, err
			}
			merged = append(merged, more...)
			continue
		case k.Kind != yaml.ScalarNode:
			return nil, d.wrong(k, "a key of %s must be a string, got %s", key, kindOf(k))
		case line[k.Value] > 0:
			return nil, refuse(d.name, at, "%s has the key %q twice, also in line %d; remove one", key, k.Value, line[k.Value])
		}
		line[k.Value] = at
		all = append(all, pair{n.Content[i], value, k.Value})
	}
	for _, p := range merged {
		if line[p.name] == 0 {
			line[p.name] = p.key.Line
			all = append(all, p)
		}
	}
	return all, nil
}

// merged returns the keys and values of a << merge: one mapping, or several of which the first wins.
func (d *decoder) merged(n *yaml.Node, key string) ([]pair, error) {
	n, err := d.behind(n, key)
	if err != nil || n.Tag == "!!null" {
		return nil, err
	}
	if n.Kind != yaml.SequenceNode {
		return d.pairs(n, key)
	}
	var all []pair
	for _, v := range n.Content {
		more, err := d.merged(v, key)
		if err != nil {
			return nil, err
		}
		all = append(all, more...)
	}
	return all, nil
}
