package cause

import (
	"bytes"
	"cmp"
	"encoding"
	"encoding/base64"
	"math"
	"reflect"
	"strconv"
	"strings"
)

// maxNesting ends a cycle.
const maxNesting = 20

// writer writes the fields of an error as encoding/json would. Its methods report false for a value that is no JSON or does not fit in maxDetails.
type writer struct{ text []byte }

func appendString(b []byte, s string) []byte {
	const hex = "0123456789abcdef"
	b = append(b, '"')
	for _, c := range []byte(strings.ToValidUTF8(s, "\uFFFD")) {
		if i := strings.IndexByte("\"\\\b\f\n\r\t", c); i >= 0 { // the host finds secrets in this spelling
			b = append(b, '\\', `"\bfnrt`[i])
		} else if c < ' ' {
			b = append(b, '\\', 'u', '0', '0', hex[c>>4], hex[c&15])
		} else {
			b = append(b, c)
		}
	}
	return append(b, '"')
}

func (w *writer) add(text string) bool {
	w.text = append(w.text, text...)
	return len(w.text) <= maxDetails
}

func (w *writer) quote(s string) bool {
	return len(s) <= maxDetails && w.add(string(appendString(nil, s)))
}

// close replaces the comma after the last member.
func (w *writer) close(bracket byte) bool {
	w.text = bytes.TrimSuffix(w.text, []byte(","))
	return w.add(string(rune(bracket)))
}

func (w *writer) member(key string, v reflect.Value, depth int) bool {
	return w.quote(key) && w.add(":") && w.value(v, depth+1) && w.add(",")
}

// fields writes the members of a struct. At depth 0 it leaves out those that fail.
func (w *writer) fields(v reflect.Value, depth int) bool {
	for _, field := range reflect.VisibleFields(v.Type()) {
		key, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		member, err := v.FieldByIndexErr(field.Index)
		isFlattened := field.Anonymous && key == "" && Indirect(field.Type).Kind() == reflect.Struct
		isInTaggedField := len(field.Index) > 1 && v.Type().Field(field.Index[0]).Tag.Get("json") != ""
		hasMethods := field.Type.Kind() == reflect.Interface && field.Type.NumMethod() > 0
		isPrivate := !field.IsExported() || key == "-" || mayHoldCredentials(field.Name)
		if err != nil || isFlattened || isInTaggedField || hasMethods || isPrivate {
			continue
		}
		if inner := new(writer); strings.Contains(options, "string") && inner.value(member, depth+1) {
			member = reflect.ValueOf(string(inner.text))
		}
		if before := len(w.text); !w.member(cmp.Or(key, field.Name), member, depth) {
			if depth > 0 {
				return false
			}
			w.text = w.text[:before]
		}
	}
	return true
}

func (w *writer) value(v reflect.Value, depth int) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface, reflect.Slice, reflect.Map:
		if v.IsNil() {
			return w.add("null")
		}
	}
	receiver := v
	if v.CanAddr() {
		receiver = v.Addr()
	}
	switch own := receiver.Interface().(type) {
	case interface{ MarshalJSON() ([]byte, error) }:
		text, err := own.MarshalJSON()
		return err == nil && w.add(string(text))
	case encoding.TextMarshaler:
		text, err := own.MarshalText()
		return err == nil && w.quote(string(text))
	}
	switch {
	case v.Kind() == reflect.String:
		return w.quote(v.String())
	case v.Kind() == reflect.Bool:
		return w.add(strconv.FormatBool(v.Bool()))
	case v.CanInt():
		return w.add(strconv.FormatInt(v.Int(), 10))
	case v.CanUint():
		return w.add(strconv.FormatUint(v.Uint(), 10))
	case v.CanFloat():
		return !math.IsNaN(v.Float()) && !math.IsInf(v.Float(), 0) && w.add(strconv.FormatFloat(v.Float(), 'f', -1, v.Type().Bits()))
	case v.Kind() == reflect.Slice && v.Type().Elem().Kind() == reflect.Uint8:
		return v.Len() <= maxDetails && w.quote(base64.StdEncoding.EncodeToString(v.Bytes()))
	}
	return depth < maxNesting && w.composite(v, depth)
}

func (w *writer) composite(v reflect.Value, depth int) bool {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		isWrappedError := v.Kind() == reflect.Interface && v.Type().NumMethod() > 0
		return !isWrappedError && w.value(v.Elem(), depth+1)
	case reflect.Struct:
		return w.add("{") && w.fields(v, depth) && w.close('}')
	case reflect.Slice, reflect.Array:
		fits := w.add("[")
		for i := 0; fits && i < v.Len(); i++ {
			fits = w.value(v.Index(i), depth+1) && w.add(",")
		}
		return fits && w.close(']')
	case reflect.Map:
		fits := v.Type().Key().Kind() == reflect.String && w.add("{")
		for members := v.MapRange(); fits && members.Next(); {
			fits = w.member(members.Key().String(), members.Value(), depth)
		}
		return fits && w.close('}')
	}
	return false
}

// mayHoldCredentials names the fields in which HTTP and database libraries attach the whole call to an error.
func mayHoldCredentials(field string) bool {
	switch field {
	case "Config", "Options", "Request", "Header", "Headers":
		return true
	}
	return false
}
