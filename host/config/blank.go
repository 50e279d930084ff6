package config

import (
	"fmt"
	"reflect"
	"strings"

	"go.yaml.in/yaml/v3"

	"parley/broker"
)

// noteBlank warns of a key without a value, which is what a template tool leaves of an unset variable. Such a key counts as absent, and a field's
// tag ifblank says what follows from that, if it turns off a safeguard or widens a scope. "" is the way to say "none" on purpose.
// The tag ifempty is for a key that selects a target, where "" is a slip too.
func (d *decoder) noteBlank(p pair, field reflect.StructField) {
	value, consequence := unaliased(p.value), field.Tag.Get("ifblank")
	isBlank := value.Tag == "!!null" && (value.Value == "" || field.Type.Kind() != reflect.String) // a string may be the word null
	if ifEmpty := field.Tag.Get("ifempty"); ifEmpty != "" {
		isBlank, consequence = isBlank || value.Kind == yaml.ScalarNode && strings.TrimSpace(value.Value) == "", ifEmpty
	}
	if !isBlank || consequence == "" || d.isNoted[p.key] {
		return
	}
	if d.isNoted == nil {
		d.isNoted = map[*yaml.Node]bool{}
	}
	d.isNoted[p.key] = true // an alias visits it again
	d.blanks = append(d.blanks, fmt.Sprintf("%s:%d: %s is blank, so %s; give it a value, or remove the key if that is intended", d.name, p.key.Line, p.name, consequence))
}

// CheckPrune rejects a prune by a file without any list of entities, such as one that a failed command has left empty. The warnings are for
// a blank list of queues or topics, whose removal loses messages.
func (f *File) CheckPrune() (warnings []string, err error) {
	lists := *f
	lists.StorageFormat = nil
	if lists.Empty() {
		return nil, broker.ErrInvalid.With("%s defines no entities, so a prune would remove all that it defined earlier; restore the file, or write queues: [] if that is intended", f.name)
	}
	for _, key := range []string{"queues", "topics"} {
		if list := f.node([]any{key}); list != nil && unaliased(list).Tag == "!!null" {
			warnings = append(warnings, fmt.Sprintf("%s:%d: %s is blank, so the prune removes all %[3]s that this file defined earlier; write %[3]s: [] if that is intended", f.name, f.line(key), key))
		}
	}
	return warnings, nil
}
