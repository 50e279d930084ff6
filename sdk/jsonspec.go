//go:build !parley_without_json

package sdk

import (
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"sync"
	"unicode"
)

// A spec names the members of a JSON document that message_json shall keep; docs/reference/abi.md has its form. The spec of a Go type names all that
// encoding/json may read into it, and sometimes more: to ask for too much costs time, to ask for too little would change what is decoded.

// everything is the spec of the whole document.
const everything = ""

// maxSpec is the longest spec that the host accepts.
const maxSpec = 64 << 10

// jsonPlan says how to decode into a pointer type.
type jsonPlan struct {
	spec    string
	scalars scalarFields // nil when only encoding/json can fill it
}

var jsonPlans sync.Map // reflect.Type → *jsonPlan

func jsonPlanFor(v any) *jsonPlan {
	t := reflect.TypeOf(v)
	if t == nil || t.Kind() != reflect.Pointer {
		return &jsonPlan{spec: everything} // there is nothing to decode into
	}
	if plan, ok := jsonPlans.Load(t); ok {
		return plan.(*jsonPlan)
	}
	plan := &jsonPlan{spec: typeSpecs{}.of(t)}
	if plan.spec != everything {
		plan.scalars = scalarFieldsOf(t.Elem())
	}
	jsonPlans.Store(t, plan)
	return plan
}

// typeSpecs caches specs by type. While a type is being analyzed its entry is everything, which ends recursion.
type typeSpecs map[reflect.Type]string

func (s typeSpecs) of(t reflect.Type) string {
	if spec, met := s[t]; met {
		return spec
	}
	s[t] = everything
	spec := everything
	switch {
	case decodesItself(t):
	case t.Kind() == reflect.Pointer, t.Kind() == reflect.Slice, t.Kind() == reflect.Array:
		spec = s.of(t.Elem()) // the spec of an object is that of each element of an array, too
	case t.Kind() == reflect.Map:
		if inner := s.of(t.Elem()); inner != everything {
			spec = "{*" + inner + "}"
		}
	case t.Kind() == reflect.Struct:
		spec = s.ofStruct(t)
	}
	if len(spec) > maxSpec {
		spec = everything
	}
	s[t] = spec
	return spec
}

// unmarshalers are the interfaces of types that get the bytes as they are. An encoding.TextUnmarshaler gets strings only, which no spec cuts.
var unmarshalers = []reflect.Type{reflect.TypeFor[json.Unmarshaler]()}

func decodesItself(t reflect.Type) bool {
	return slices.ContainsFunc(unmarshalers, reflect.PointerTo(t).Implements)
}

func (s typeSpecs) ofStruct(t reflect.Type) string {
	m := members{specs: map[string]string{}, embedded: map[reflect.Type]bool{}}
	if !m.add(t, s) {
		return everything
	}
	var spec strings.Builder
	spec.WriteByte('{')
	for i, name := range m.names {
		if i > 0 {
			spec.WriteByte(' ')
		}
		quote := ""
		if strings.ContainsAny(name, " {}*") {
			quote = `"`
		}
		spec.WriteString(quote + name + quote + m.specs[fold(name)])
	}
	spec.WriteByte('}')
	return spec.String()
}

// members are the JSON members that a struct can hold.
type members struct {
	names    []string          // each spelled as in its first field
	specs    map[string]string // by folded name
	embedded map[reflect.Type]bool
}

// add adds the fields of t and of the structs embedded in it. If several fields share a name, encoding/json decides which one is set, so
// the member is kept whole. It reports false when t has a tag whose meaning is not known.
func (m *members) add(t reflect.Type, s typeSpecs) bool {
	if m.embedded[t] {
		return true
	}
	m.embedded[t] = true
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, ignored := jsonTag(f)
		if ignored {
			continue
		}
		if !plainTag(name, options) {
			return false
		}
		inner := f.Type
		if inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		if name == "" && f.Anonymous && inner.Kind() == reflect.Struct {
			if !m.add(inner, s) {
				return false
			}
			continue
		}
		if name == "" {
			name = f.Name
		}
		m.addOne(name, s.of(f.Type))
	}
	return true
}

func (m *members) addOne(name, spec string) {
	key := fold(name)
	if _, twice := m.specs[key]; twice {
		m.specs[key] = everything
		return
	}
	m.names = append(m.names, name)
	m.specs[key] = spec
}

// jsonTag returns the parts of a field's json tag, and whether encoding/json ignores the field.
func jsonTag(f reflect.StructField) (name, options string, ignored bool) {
	tag := f.Tag.Get("json")
	name, options, _ = strings.Cut(tag, ",")
	return name, options, tag == "-" || !f.IsExported() && !f.Anonymous
}

// plainTag reports whether encoding/json uses a tag's name unchanged, and its options do not affect decoding.
func plainTag(name, options string) bool {
	for option := range strings.SplitSeq(options, ",") {
		switch option {
		case "", "omitempty", "omitzero", "string":
		default:
			return false
		}
	}
	odd := func(c rune) bool {
		return !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", c) && !unicode.IsLetter(c) && !unicode.IsDigit(c)
	}
	return strings.IndexFunc(name, odd) < 0
}

// fold case-folds name as encoding/json does.
func fold(name string) string {
	return strings.Map(func(r rune) rune {
		for {
			next := unicode.SimpleFold(r)
			if next <= r {
				return next
			}
			r = next
		}
	}, name)
}
