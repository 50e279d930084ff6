package flow

import (
	"bytes"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/sdk"
	"parley/sdk/abi"
)

// requestTypes asks for typed outcomes for the function that start begins, and gives its input the same form.
func requestTypes(h Host, start *abi.Instruction) {
	_, _ = h.Do(abi.Command{Kind: abi.DoTypedOutcomes}) // it has no argument that could be wrong
	if isText := start.Command == 1; isText {
		quoted, _ := json.Marshal(string(start.Data)) // a string always encodes
		start.Data = append([]byte(abi.TextPrefix), quoted...)
	}
}

// encodeValue is json.Marshal, except that it rejects what JSON would empty, and tells the host that no retry can help.
// With into, it also checks that the value reads back as it was.
func encodeValue(h Host, value, into any, what string) ([]byte, error) {
	data, err := json.Marshal(value)
	if err == nil && bytes.Contains(data, []byte("{}")) {
		if path, t := findEmptied(reflect.ValueOf(value)); t != nil {
			err = fmt.Errorf("value%s is a %s, which has no exported fields and would become {}; export them, give it a MarshalJSON method, or use its text", path, t)
		}
	}
	if err == nil && into != nil {
		err = checkRoundTrip(value, data, into)
	} else if err == nil && hasReplacement(data) {
		err = new(comparison).check(value, reflect.Value{})
	}
	if err == nil {
		return data, nil
	}
	err = fmt.Errorf("%s is not JSON: %w", what, err)
	if h != nil {
		_, _ = h.Do(abi.Command{Kind: abi.DoInvalidValue, Data: []byte(err.Error())}) // the attempt fails anyway
	}
	return nil, err
}

// hasReplacement reports whether JSON has U+FFFD, which json.Marshal writes for a byte that is not UTF-8.
func hasReplacement(data []byte) bool {
	return bytes.Contains(data, []byte(`\ufffd`)) || bytes.Contains(data, []byte("\uFFFD"))
}

func (w *Workflow) encode(value any, what string) []byte {
	data, err := encodeValue(w.currentHost(), value, nil, what)
	if err != nil {
		w.abort(err)
	}
	return data
}

// currentHost is nil between attempts.
func (w *Workflow) currentHost() Host {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.host
}

// findEmptied returns the path and type of a struct within v whose data is all in unexported fields, such as that of errors.New.
func findEmptied(v reflect.Value) (path string, t reflect.Type) {
	if !v.IsValid() || v.IsZero() || encodesItself(v) {
		return "", nil
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		return findEmptied(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			if path, t = findEmptied(v.Index(i)); t != nil {
				return fmt.Sprintf("[%d]%s", i, path), t
			}
		}
	case reflect.Map:
		for members := v.MapRange(); members.Next(); {
			if path, t = findEmptied(members.Value()); t != nil {
				return fmt.Sprintf("[%#v]%s", members.Key(), path), t
			}
		}
	case reflect.Struct:
		return findEmptiedField(v)
	}
	return "", nil
}

func findEmptiedField(v reflect.Value) (path string, t reflect.Type) {
	hasExported := false
	for _, field := range reflect.VisibleFields(v.Type()) {
		if !field.IsExported() {
			continue
		}
		hasExported = true
		member, err := v.FieldByIndexErr(field.Index)
		isOmitted := field.Tag.Get("json") == "-" || v.Type().Field(field.Index[0]).Tag.Get("json") == "-"
		if err != nil || isOmitted || field.Anonymous { // the fields of an embedded struct follow
			continue
		}
		if path, t = findEmptied(member); t != nil {
			return "." + field.Name + path, t
		}
	}
	if hasExported {
		return "", nil
	}
	return "", v.Type()
}

func encodesItself(v reflect.Value) bool {
	t := v.Type()
	if v.CanAddr() && v.Kind() != reflect.Pointer {
		t = reflect.PointerTo(t)
	}
	return t.Implements(reflect.TypeFor[json.Marshaler]()) || t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}

// decode also takes plain text for a string, since other handlers and senders need not write JSON. Text such as 42 still fits a number.
func decode(data []byte, into any) error {
	if len(data) == 0 {
		return nil
	}
	err := sdk.DecodeJSON(data, into)
	if err == nil {
		return keepLargeIntegers(data, into)
	}
	if !utf8.Valid(data) && json.Valid(data) {
		return err
	}
	if text, isText := into.(*string); isText {
		*text = string(data)
		return nil
	}
	var text string
	if bytes.HasPrefix(data, []byte(abi.TextPrefix)) && json.Unmarshal(data, &text) == nil {
		return decode([]byte(text), into)
	}
	return err
}

// exactDigits is how many decimal digits a float64 always keeps.
const exactDigits = 15

// keepLargeIntegers decodes data again if it has a long number. In an interface, an integer whose digits a float64 would change is then a json.Number.
func keepLargeIntegers(data []byte, into any) error {
	digits := 0
	for _, c := range data {
		if digits++; c < '0' || c > '9' {
			digits = 0
		} else if digits > exactDigits {
			target := reflect.ValueOf(into).Elem()
			target.SetZero()
			decoder := json.NewDecoder(bytes.NewReader(bytes.TrimPrefix(data, []byte("\uFEFF"))))
			decoder.UseNumber()
			err := decoder.Decode(into)
			restoreFloats(target)
			return err
		}
	}
	return nil
}

// restoreFloats undoes UseNumber for all numbers but those integers.
func restoreFloats(v reflect.Value) {
	if !v.IsValid() || v.CanAddr() && v.Addr().Type().Implements(reflect.TypeFor[json.Unmarshaler]()) {
		return
	}
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.Kind() == reflect.Pointer || v.IsNil() || v.Elem().Type() != reflect.TypeFor[json.Number]() {
			restoreFloats(v.Elem())
			return
		}
		text := v.Elem().String()
		number, _ := strconv.ParseFloat(text, 64) // json.Unmarshal has accepted it
		if strings.ContainsAny(text, ".eE") || strconv.FormatFloat(number, 'f', -1, 64) == text {
			v.Set(reflect.ValueOf(number))
		}
	case reflect.Slice, reflect.Array:
		for i := 0; i < v.Len() && v.Type().Elem().Kind() != reflect.Uint8; i++ {
			restoreFloats(v.Index(i))
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			member := reflect.New(v.Type().Elem()).Elem()
			member.Set(v.MapIndex(key))
			restoreFloats(member)
			v.SetMapIndex(key, member)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() || field.Anonymous {
				restoreFloats(v.Field(i))
			}
		}
	}
}
