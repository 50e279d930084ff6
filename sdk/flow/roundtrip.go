package flow

import (
	"fmt"
	"reflect"
	"unicode/utf8"

	"parley/sdk/internal/cause"
)

// stepResult is what a step's body has returned, with a pointer to a zero value of the type that the function will get.
type stepResult struct{ value, into any }

// checkRoundTrip decodes the JSON of value as the function will, and compares the two.
func checkRoundTrip(value any, data []byte, into any) error {
	if err := decode(data, into); err != nil {
		return fmt.Errorf("it cannot be read back (%w); use a concrete type, or give it an UnmarshalJSON method", err)
	}
	if path, problem := findChanged(reflect.ValueOf(value), reflect.ValueOf(into).Elem()); problem != "" {
		return fmt.Errorf("value%s %s", path, problem)
	}
	return nil
}

// findChanged returns the first difference other than the conversions that docs/reference/values.md lists. Inside an interface, where
// JSON's own types replace Go's, got is invalid and only strings are checked.
func findChanged(sent, got reflect.Value) (path, problem string) {
	if !sent.IsValid() || encodesItself(sent) {
		return "", ""
	}
	if got.IsValid() && got.Type() != sent.Type() {
		got = reflect.Value{}
	}
	part := func(of func(reflect.Value) reflect.Value) (path, problem string) {
		if !got.IsValid() {
			return findChanged(of(sent), got)
		}
		return findChanged(of(sent), of(got))
	}
	switch sent.Kind() {
	case reflect.Interface:
		return findChanged(sent.Elem(), reflect.Value{})
	case reflect.Pointer:
		if got.IsValid() && got.IsNil() {
			return findChanged(sent.Elem(), reflect.Zero(sent.Type().Elem()))
		}
		return part(reflect.Value.Elem)
	case reflect.Struct:
		for i := range sent.NumField() {
			if field := sent.Type().Field(i); (field.IsExported() || field.Anonymous && cause.Indirect(field.Type).Kind() == reflect.Struct) && field.Tag.Get("json") != "-" {
				if path, problem = part(func(v reflect.Value) reflect.Value { return v.Field(i) }); problem != "" {
					return "." + field.Name + path, problem
				}
			}
		}
	case reflect.Slice, reflect.Array:
		if got.IsValid() && got.Len() != sent.Len() {
			return "", changed
		}
		for i := 0; i < sent.Len() && sent.Type().Elem().Kind() != reflect.Uint8; i++ {
			if path, problem = part(func(v reflect.Value) reflect.Value { return v.Index(i) }); problem != "" {
				return fmt.Sprintf("[%d]%s", i, path), problem
			}
		}
	case reflect.Map:
		for _, key := range sent.MapKeys() {
			if path, problem = findChanged(key, reflect.Value{}); problem == "" {
				path, problem = part(func(v reflect.Value) reflect.Value { return v.MapIndex(key) })
			}
			if problem != "" {
				return fmt.Sprintf("[%#v]%s", key, path), problem
			}
		}
		if got.IsValid() && got.Len() != sent.Len() {
			return "", changed
		}
	default:
		if sent.Kind() == reflect.String && !utf8.ValidString(sent.String()) {
			return "", "is not UTF-8, so its bytes would change; use []byte, or strings.ToValidUTF8"
		}
		if got.IsValid() && sent.Comparable() && !got.Equal(sent) {
			return "", changed
		}
	}
	return "", ""
}

const changed = "would read back as another value; give each field its own JSON name, and pair an UnmarshalJSON with a MarshalJSON"
