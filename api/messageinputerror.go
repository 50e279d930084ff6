package api

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"reflect"
	"strings"
	"unicode/utf8"
)

// checkLineSyntax rejects a line that is no JSON object, or that encoding/json would silently alter: it replaces invalid UTF-8 and
// unpaired surrogates, and keeps the last of two equal names.
func checkLineSyntax(text []byte) error {
	if !utf8.Valid(text) {
		return invalid("it is not UTF-8: convert the file, and put binary data into body_base64")
	}
	value, err := jsontext.NewDecoder(bytes.NewBuffer(text)).ReadValue()
	switch {
	case err != nil:
		return invalid("it is not a JSON object: %s", strings.TrimPrefix(err.Error(), "jsontext: "))
	case value.Kind() != '{':
		return invalid(`it is not a JSON object: write one object per line, such as {"body":"text"}; jq -c '.[]' converts an array`)
	}
	return nil
}

// lineFieldError explains a decoding error without Go's type names.
func lineFieldError(err error) error {
	var mismatch *json.UnmarshalTypeError
	var corrupt base64.CorruptInputError
	switch {
	case errors.As(err, &corrupt):
		return invalid("body_base64 or a value of properties_base64 is not valid base64: use the standard alphabet with padding")
	case !errors.As(err, &mismatch):
		return invalid("%v", err)
	}
	field, want := strings.TrimPrefix(mismatch.Field, "StandardProperties."), "a string"
	switch kind := mismatch.Type.Kind(); {
	case field == "body":
		return invalid("body must be a string, not a JSON %s: encode it first, for example with jq -c '.body |= tojson'", mismatch.Value)
	case field == "raw_fields":
		want = "left out"
	case kind == reflect.Map:
		want = "an object"
	case kind == reflect.Int:
		want = "an integer"
	}
	return invalid("%s must be %s, not a JSON %s", field, want, mismatch.Value)
}
