package remote

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strconv"
	"time"
)

var errTooLarge = errors.New("it is too large")

// decoder reverses encoder. It stops at its first error.
type decoder struct {
	data     []byte
	unread   int // of data. A request must not use the same bytes many times
	budget   int // of memory. The two bytes {} can stand for a large struct
	isStrict bool
	callback func(number int, t reflect.Type) reflect.Value // nil: functions stay nil
	err      error
}

// values decodes a frame into values of these types. It ignores further ones, which a later release may add to the results.
func (d *decoder) values(f *frame, types []reflect.Type) ([]reflect.Value, error) {
	if len(f.Values) < len(types) || d.isStrict && len(f.Values) > len(types) {
		return nil, errMalformed
	}
	d.data, d.unread = f.data, len(f.data)
	values := make([]reflect.Value, len(types))
	for i, t := range types {
		values[i] = d.new(t, f.Values[i])
	}
	return values, d.err
}

// into decodes a frame into what the pointers point to. After an error it has changed nothing.
func (d *decoder) into(f *frame, pointers []any) error {
	targets := pointees(pointers)
	types := make([]reflect.Type, len(targets))
	for i, target := range targets {
		types[i] = target.Type()
	}
	values, err := d.values(f, types)
	if err != nil {
		return err
	}
	for i, target := range targets {
		target.Set(values[i])
	}
	return nil
}

func (d *decoder) fail(err error) { d.err = cmp.Or(d.err, err) }

func as[T any](d *decoder, encoded any) T {
	value, ok := encoded.(T)
	if !ok {
		d.fail(errMalformed)
	}
	return value
}

// tuple returns exactly n items.
func (d *decoder) tuple(encoded any, n int) []any {
	if items := as[[]any](d, encoded); len(items) == n {
		return items
	}
	d.fail(errMalformed)
	return make([]any, n)
}

func (d *decoder) check(err error) {
	if err != nil {
		d.fail(errMalformed)
	}
}

func (d *decoder) integer(encoded any, bits int) int64 {
	n, err := strconv.ParseInt(string(as[json.Number](d, encoded)), 10, bits)
	d.check(err)
	return n
}

func (d *decoder) spend(count int, t reflect.Type) bool {
	if d.budget -= count * int(t.Size()); d.budget < 0 {
		d.fail(errTooLarge)
	}
	return d.err == nil
}

func (d *decoder) new(t reflect.Type, encoded any) reflect.Value {
	v := reflect.New(t).Elem()
	if d.spend(1, t) {
		d.set(v, encoded)
	}
	return v
}

func (d *decoder) set(v reflect.Value, encoded any) {
	switch t := v.Type(); {
	case encoded == nil || d.err != nil:
	case t.Kind() == reflect.Bool:
		v.SetBool(as[bool](d, encoded))
	case v.CanInt():
		v.SetInt(d.integer(encoded, t.Bits()))
	case v.CanUint():
		n, err := strconv.ParseUint(string(as[json.Number](d, encoded)), 10, t.Bits())
		d.check(err)
		v.SetUint(n)
	case v.CanFloat():
		n, err := strconv.ParseFloat(as[string](d, encoded), 64)
		d.check(err)
		v.SetFloat(n)
	case t.Kind() == reflect.String:
		v.SetString(d.text(encoded))
	case isTime(t):
		v.Set(reflect.ValueOf(d.time(encoded)).Convert(t))
	case t.Kind() == reflect.Struct:
		d.setFields(v, as[map[string]any](d, encoded))
	case t.Kind() == reflect.Array:
		d.setItems(v, d.tuple(encoded, t.Len()))
	default:
		d.setReference(v, encoded)
	}
}

func (d *decoder) text(encoded any) string {
	if text, isUTF8 := encoded.(string); isUTF8 {
		return text
	}
	b, err := base64.StdEncoding.DecodeString(as[string](d, d.tuple(encoded, 1)[0]))
	d.check(err)
	return string(b)
}

func (d *decoder) time(encoded any) time.Time {
	parts := d.tuple(encoded, 3)
	t := time.Unix(d.integer(parts[0], 64), d.integer(parts[1], 64))
	if as[bool](d, parts[2]) {
		return t.UTC()
	}
	return t
}

func (d *decoder) setFields(v reflect.Value, fields map[string]any) {
	for name, encoded := range fields {
		field, found := v.Type().FieldByName(name)
		switch {
		case found && field.IsExported() && len(field.Index) == 1:
			d.set(v.Field(field.Index[0]), encoded)
		case d.isStrict:
			d.fail(fmt.Errorf("this host does not know its option %.80q; upgrade the host, or leave that out", name))
		}
	}
}

func (d *decoder) setItems(v reflect.Value, items []any) {
	for i, item := range items {
		d.set(v.Index(i), item)
	}
}

func (d *decoder) setReference(v reflect.Value, encoded any) {
	switch t := v.Type(); {
	case t.Kind() == reflect.Pointer:
		v.Set(d.new(t.Elem(), d.tuple(encoded, 1)[0]).Addr())
	case t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Uint8:
		v.SetBytes(d.bytes(encoded))
	case t.Kind() == reflect.Slice:
		if items := as[[]any](d, encoded); d.spend(len(items), t.Elem()) {
			v.Set(reflect.MakeSlice(t, len(items), len(items)))
			d.setItems(v, items)
		}
	case t.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(t))
		for _, item := range as[[]any](d, encoded) {
			pair := d.tuple(item, 2)
			v.SetMapIndex(d.new(t.Key(), pair[0]), d.new(t.Elem(), pair[1]))
		}
	case t.Kind() == reflect.Func:
		if number := int(d.integer(encoded, 32)); d.callback != nil {
			v.Set(d.callback(number, t))
		}
	case t == errorType:
		v.Set(d.new(reflect.TypeFor[failure](), encoded).Addr())
	case t == readerType:
		v.Set(reflect.ValueOf(bytes.NewReader(d.bytes(encoded))))
	case t.Kind() == reflect.Interface && t.NumMethod() == 0:
		v.Set(d.dynamic(encoded))
	default:
		d.fail(errMalformed)
	}
}

func (d *decoder) dynamic(encoded any) reflect.Value {
	text, isJSON := encoded.(string)
	if !isJSON {
		pair := d.tuple(encoded, 2)
		if t := eventFieldTypes[as[string](d, pair[0])]; t != nil {
			return d.new(t, pair[1])
		}
		d.fail(errMalformed)
	}
	return reflect.ValueOf(json.RawMessage(text))
}

func (d *decoder) bytes(encoded any) []byte {
	place := d.tuple(encoded, 2)
	offset, length := int(d.integer(place[0], 32)), int(d.integer(place[1], 32))
	if d.unread -= length; offset < 0 || length < 0 || offset+length > len(d.data) || d.unread < 0 {
		d.fail(errMalformed)
	}
	if d.err != nil || length == 0 {
		return []byte{}
	}
	return d.data[offset : offset+length : offset+length]
}
