// Package cause turns a Go error into the JSON of a flow.Cause. Every plugin links it, so it avoids encoding/json and fmt, which would add 1 MB.
package cause

import (
	"errors"
	"reflect"
	"strconv"
)

// The host keeps less than this, but cuts only after it has redacted secrets.
const (
	maxDepth   = 5
	maxWraps   = 100 // ends a cycle
	maxMessage = 4 << 10
	maxDetails = 4 << 10
)

// Recorded returns the JSON of an error that came from a journal. Package flow sets it.
var Recorded = func(error) (text []byte, isCause bool) { return nil, false }

// Indirect returns the type that a pointer type points to, and any other type itself.
func Indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// Encode returns the JSON of err, or "" if a method of err panics, as that of a wrapped nil pointer may.
func Encode(err error) string {
	defer func() { _ = recover() }()
	return string(appendError(nil, err, maxDepth))
}

func appendError(b []byte, err error, depth int) []byte {
	if err == nil || depth == 0 {
		return append(b, "null"...)
	}
	for i := 0; i < maxWraps && isWrapper(err); i++ {
		err = unwrap(err)
	}
	if text, isCause := Recorded(err); isCause {
		return append(b, text...)
	}
	t := Indirect(reflect.TypeOf(err))
	name, message := t.Name(), err.Error()
	if t.PkgPath() == "errors" || t.PkgPath() == "fmt" {
		name = "Error"
	}
	b = appendString(append(b, `{"name":`...), name)
	b = appendString(append(b, `,"type":`...), t.String())
	b = appendString(append(b, `,"message":`...), message[:min(len(message), maxMessage)])
	b = appendString(append(b, `,"code":`...), codeOf(err))
	if t.Kind() == reflect.Struct {
		details := writer{text: []byte{'{'}}
		details.fields(reflect.Indirect(reflect.ValueOf(err)), 0)
		details.close('}')
		b = append(append(b, `,"details":`...), details.text...)
	}
	return append(appendError(append(b, `,"cause":`...), unwrap(err), depth-1), '}')
}

func codeOf(err error) string {
	switch coded := err.(type) {
	case interface{ Code() string }:
		return coded.Code()
	case interface{ ErrorCode() string }:
		return coded.ErrorCode()
	}
	value := reflect.Indirect(reflect.ValueOf(err))
	if value.Kind() != reflect.Struct {
		return ""
	}
	switch code := reflect.Indirect(value.FieldByName("Code")); {
	case code.Kind() == reflect.String:
		return code.String()
	case code.CanInt():
		return strconv.FormatInt(code.Int(), 10)
	case code.CanUint():
		return strconv.FormatUint(code.Uint(), 10)
	}
	return ""
}

// unwrap follows the first of joined errors.
func unwrap(err error) error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) > 0 {
		return joined.Unwrap()[0]
	}
	return errors.Unwrap(err)
}

// isWrapper reports whether err adds only text, or an instruction to Parley, to another error.
func isWrapper(err error) bool {
	switch Indirect(reflect.TypeOf(err)).PkgPath() {
	case "fmt", "errors", "parley/sdk", "parley/sdk/flow", "parley/host/native":
		_, isCause := Recorded(err)
		return !isCause && unwrap(err) != nil
	}
	return false
}
