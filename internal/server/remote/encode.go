package remote

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strconv"
	"time"
	"unicode/utf8"

	"parley/broker"
	"parley/internal/config"
)

var (
	timeType   = reflect.TypeFor[time.Time]()
	errorType  = reflect.TypeFor[error]()
	readerType = reflect.TypeFor[io.Reader]()
	// eventFieldTypes keep their type in an interface, because commands look into the fields of an event. Other values there are only printed.
	eventFieldTypes = map[string]reflect.Type{
		"string": reflect.TypeFor[string](), "int64": reflect.TypeFor[int64](),
		"[]int64": reflect.TypeFor[[]int64](), "map[string]string": reflect.TypeFor[map[string]string](),
	}
)

// encoder turns Go values into a frame exactly. The JSON of package api would not do: it leaves out what tables show, and merges nil with empty.
//
//	struct            an object of its exported fields that are not zero, by their Go names
//	pointer, map      [value] and [[key, value], …]; nil is null
//	[]byte, Reader    [offset, length] in the frame's data
//	string            a string, or [base64] if it is not UTF-8
//	float             a string
//	time              [seconds, nanoseconds, whether it is in UTC]
//	func              its number, from 1
//	error             a failure
//	any               [type, value] for eventFieldTypes, or else a string with its JSON
type encoder struct {
	data      []byte
	callbacks []reflect.Value
	conceal   func(error) error // removes what the caller may not see; nil: nothing
	err       error
}

func (e *encoder) frame(values []reflect.Value) (frame, error) {
	f := frame{Values: make([]any, len(values))}
	for i, v := range values {
		f.Values[i] = e.value(v)
	}
	f.data = e.data
	return f, e.err
}

func pointees(pointers []any) []reflect.Value {
	values := make([]reflect.Value, len(pointers))
	for i, pointer := range pointers {
		values[i] = reflect.ValueOf(pointer).Elem()
	}
	return values
}

func isTime(t reflect.Type) bool { return t.Kind() == reflect.Struct && t.ConvertibleTo(timeType) }

func (e *encoder) value(v reflect.Value) any {
	switch kind := v.Kind(); {
	case kind == reflect.Bool:
		return v.Bool()
	case v.CanInt():
		return v.Int()
	case v.CanUint():
		return v.Uint()
	case v.CanFloat():
		return strconv.FormatFloat(v.Float(), 'g', -1, 64)
	case kind == reflect.String && utf8.ValidString(v.String()):
		return v.String()
	case kind == reflect.String:
		return []any{base64.StdEncoding.EncodeToString([]byte(v.String()))}
	case isTime(v.Type()):
		t := v.Convert(timeType).Interface().(time.Time)
		return []any{t.Unix(), t.Nanosecond(), t.Location() == time.UTC}
	case kind == reflect.Struct:
		return e.fields(v)
	case kind == reflect.Array:
		return e.items(v)
	case v.IsNil():
		return nil
	}
	return e.reference(v)
}

func (e *encoder) fields(v reflect.Value) map[string]any {
	fields := map[string]any{}
	for field, value := range v.Fields() {
		if field.IsExported() && !value.IsZero() {
			fields[field.Name] = e.value(value)
		}
	}
	return fields
}

func (e *encoder) items(v reflect.Value) []any {
	items := make([]any, v.Len())
	for i := range items {
		items[i] = e.value(v.Index(i))
	}
	return items
}

// reference encodes a value that could be nil, and is not.
func (e *encoder) reference(v reflect.Value) any {
	switch t := v.Type(); {
	case t.Kind() == reflect.Pointer:
		return []any{e.value(v.Elem())}
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		return e.bytes(v.Bytes())
	case t.Kind() == reflect.Slice:
		return e.items(v)
	case t.Kind() == reflect.Map:
		pairs := make([]any, 0, v.Len())
		for key, value := range v.Seq2() {
			pairs = append(pairs, []any{e.value(key), e.value(value)})
		}
		return pairs
	case t.Kind() == reflect.Func:
		e.callbacks = append(e.callbacks, v)
		return len(e.callbacks)
	case t == errorType:
		return e.value(reflect.ValueOf(e.failureOf(v.Interface().(error))))
	case t == readerType:
		return e.bytes(e.readAll(v.Interface().(io.Reader)))
	case eventFieldTypes[v.Elem().Type().String()] != nil:
		return []any{v.Elem().Type().String(), e.value(v.Elem())}
	}
	text, err := json.Marshal(v.Interface())
	e.err = cmp.Or(e.err, err)
	return string(text)
}

func (e *encoder) bytes(b []byte) []any {
	e.data = append(e.data, b...)
	return []any{len(e.data) - len(b), len(b)}
}

func (e *encoder) readAll(r io.Reader) []byte {
	b, err := io.ReadAll(io.LimitReader(r, config.MaxModuleBytes+1))
	switch {
	case err != nil:
		e.err = fmt.Errorf("the input cannot be read: %w", err)
	case len(b) > config.MaxModuleBytes:
		e.err = broker.ErrInvalid.With("a host takes at most %d MiB of input at once: split it", config.MaxModuleBytes>>20)
	}
	return b
}
