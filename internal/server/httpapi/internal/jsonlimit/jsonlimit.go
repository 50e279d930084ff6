// Package jsonlimit inspects JSON before it is decoded, because a few megabytes of tiny values decode into hundreds.
package jsonlimit

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"
)

// Limits of Check. The largest real value is a message with 1,000 properties and their types.
const (
	MaxValues = 10_000 // names count too
	MaxDepth  = 32
)

// ErrTooComplex is returned by Check for a value past its limits.
var ErrTooComplex = fmt.Errorf("it has more than %d names and values, or nests deeper than %d", MaxValues, MaxDepth)

// Check returns nil if text is one JSON value within the limits that encoding/json decodes unchanged. That package replaces invalid UTF-8 and
// unpaired surrogates, and keeps the last of two equal names.
func Check(text []byte) error {
	d := jsontext.NewDecoder(bytes.NewBuffer(text))
	for values := 0; values == 0 || d.StackDepth() > 0; {
		token, err := d.ReadToken()
		if err != nil {
			return errors.New("it is not valid JSON in UTF-8: " + strings.TrimPrefix(err.Error(), "jsontext: "))
		}
		if kind := token.Kind(); kind != ']' && kind != '}' {
			values++
		}
		if values > MaxValues || d.StackDepth() > MaxDepth {
			return ErrTooComplex
		}
	}
	if _, err := d.ReadToken(); err != io.EOF {
		return errors.New("it is not valid JSON: more text follows the first value")
	}
	return nil
}

// Entries counts the items of a list or the members of an object, up to the first syntax error. It does not check what is inside them.
func Entries(text []byte) int {
	d := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	first, err := d.ReadToken()
	if err != nil {
		return 0
	}
	isObject, n := first.Kind() == '{', 0
	for d.StackDepth() == 1 && d.PeekKind() != ']' && d.PeekKind() != '}' && d.SkipValue() == nil {
		n++
	}
	if isObject {
		return n / 2
	}
	return n
}
