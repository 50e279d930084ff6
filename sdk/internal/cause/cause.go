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
	maxJoined  = 3 << 10 // leaves room for the first error's own details
)

// Recorded returns the JSON of an error that came from a journal, with the array of those that it was joined with. Package flow sets it.
var Recorded = func(err error, joined []byte) (text []byte, isCause bool) { return nil, false }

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
	var others []error
	for i := 0; i < maxWraps && isWrapper(err); i++ {
		others, err = append(afterFirst(err), others...), unwrap(err)
	}
	if text, isCause := Recorded(err, appendJoined(nil, others, depth)); isCause {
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
	if joined := appendJoined(nil, append(afterFirst(err), others...), depth); t.Kind() == reflect.Struct || joined != nil {
		details := writer{text: []byte{'{'}}
		if t.Kind() == reflect.Struct {
			details.fields(reflect.Indirect(reflect.ValueOf(err)), 0)
		}
		if joined != nil {
			details.add(`"` + JoinedDetail + `":` + string(joined))
		}
		details.close('}')
		b = append(append(b, `,"details":`...), details.text...)
	}
	return append(appendError(append(b, `,"cause":`...), unwrap(err), depth-1), '}')
}

// JoinedDetail is the detail of the first of joined errors that lists the others.
const JoinedDetail = "joined_errors"

// appendJoined writes the errors that fit as an array, or nothing. The low depth keeps a cycle cheap.
func appendJoined(b []byte, others []error, depth int) []byte {
	if len(others) == 0 || depth == 1 {
		return b
	}
	separator := byte('[')
	for _, other := range others[:min(len(others), maxWraps)] {
		if longer := appendError(append(b, separator), other, min(depth-1, 2)); len(longer) <= maxJoined {
			b, separator = longer, ','
		}
	}
	if separator == '[' {
		return b
	}
	return append(b, ']')
}

// afterFirst returns the joined errors that unwrap does not follow.
func afterFirst(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok && len(joined.Unwrap()) > 1 {
		return append([]error(nil), joined.Unwrap()[1:]...)
	}
	return nil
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
	case "fmt", "errors", "parley/sdk", "parley/sdk/flow", "parley/internal/runner/native":
		_, isCause := Recorded(err, nil)
		return !isCause && unwrap(err) != nil
	}
	return false
}
