//go:build !parley_without_json

package sdk

import (
	"bytes"
	"encoding"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"
)

// In WebAssembly, encoding/json is slow even on the few members that the host has extracted. So the most common target, a struct of
// strings, numbers, booleans and such structs, is filled directly. This code decides nothing: at the first member that is not an exact
// fit it gives up, and encoding/json decodes the whole document. That repeats the assignments made so far, with the same values.

// scalarFields lists the fields of such a struct.
type scalarFields []scalarField

type scalarField struct {
	prefix []byte // the member's name in quotes, and the colon
	index  int
	fields scalarFields // of a nested struct
}

// scalarFieldsOf returns nil unless t is a struct that can be filled directly.
func scalarFieldsOf(t reflect.Type) scalarFields {
	if t.Kind() != reflect.Struct || hasOwnDecoding(t) {
		return nil
	}
	fields, taken := scalarFields{}, map[string]bool{}
	for i := range t.NumField() {
		f := t.Field(i)
		name, options, ignored := jsonTag(f)
		if ignored {
			continue
		}
		if f.Anonymous || !plainTag(name, options) || strings.Contains(options, "string") {
			return nil
		}
		if name == "" {
			name = f.Name
		}
		field := scalarField{prefix: []byte(`"` + name + `":`), index: i, fields: scalarFieldsOf(f.Type)}
		if taken[name] || field.fields == nil && !isScalar(f.Type) {
			return nil
		}
		fields, taken[name] = append(fields, field), true
	}
	return fields
}

func hasOwnDecoding(t reflect.Type) bool {
	return decodesItself(t) || t == reflect.TypeFor[json.Number]() || reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
}

func isScalar(t reflect.Type) bool {
	zero := reflect.Zero(t)
	return (t.Kind() == reflect.String || t.Kind() == reflect.Bool || zero.CanInt() || zero.CanUint() || zero.CanFloat()) && !hasOwnDecoding(t)
}

// decode reports whether it stored all of doc, which the host has validated, in the struct that v points to.
func (fields scalarFields) decode(doc []byte, v any) bool {
	pointer := reflect.ValueOf(v)
	if fields == nil || pointer.IsNil() {
		return false
	}
	_, ok := fields.fill(pointer.Elem(), doc)
	return ok
}

// fill stores the object at the start of doc in the struct v, and returns what follows it.
func (fields scalarFields) fill(v reflect.Value, doc []byte) (rest []byte, ok bool) {
	if doc[0] != '{' {
		return nil, false
	}
	for doc = doc[1:]; doc[0] != '}'; {
		if doc[0] == ',' {
			doc = doc[1:]
		}
		f := fields.next(doc)
		if f == nil {
			return nil, false
		}
		if doc, ok = f.fill(v.Field(f.index), doc[len(f.prefix):]); !ok {
			return nil, false
		}
	}
	return doc[1:], true
}

// next returns the field whose exact name is at the start of doc.
func (fields scalarFields) next(doc []byte) *scalarField {
	for i := range fields {
		if f := &fields[i]; doc[1] == f.prefix[1] && bytes.HasPrefix(doc, f.prefix) {
			return f
		}
	}
	return nil
}

func (f *scalarField) fill(v reflect.Value, doc []byte) (rest []byte, ok bool) {
	switch {
	case doc[0] == 'n':
		return doc[len("null"):], true
	case v.Kind() == reflect.Struct:
		return f.fields.fill(v, doc)
	case v.Kind() == reflect.String:
		return fillString(v, doc)
	}
	end := 0
	for doc[end] != ',' && doc[end] != '}' {
		end++
	}
	return doc[end:], setLiteral(v, string(doc[:end]))
}

func fillString(v reflect.Value, doc []byte) (rest []byte, ok bool) {
	if doc[0] != '"' {
		return nil, false
	}
	end, escaped := 1, false
	for ; doc[end] != '"'; end++ {
		if doc[end] == '\\' {
			escaped = true
			end++
		}
	}
	if text := doc[1:end]; !escaped && utf8.Valid(text) {
		v.SetString(string(text))
		return doc[end+1:], true
	}
	return doc[end+1:], json.Unmarshal(doc[:end+1], v.Addr().Interface()) == nil
}

// setLiteral stores a number or a boolean, and reports whether text is one that fits v.
func setLiteral(v reflect.Value, text string) bool {
	switch {
	case v.CanInt():
		n, err := strconv.ParseInt(text, 10, v.Type().Bits())
		if err != nil {
			return false
		}
		v.SetInt(n)
	case v.CanUint():
		n, err := strconv.ParseUint(text, 10, v.Type().Bits())
		if err != nil {
			return false
		}
		v.SetUint(n)
	case v.CanFloat():
		n, err := strconv.ParseFloat(text, v.Type().Bits())
		if err != nil {
			return false
		}
		v.SetFloat(n)
	case text == "true" || text == "false":
		v.SetBool(text == "true")
	default:
		return false
	}
	return true
}
