// Package cause turns a Go error into data for a workflow's journal, and back.
package cause

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// The host keeps less than this, but cuts only after it has redacted secrets.
const (
	maxDepth   = 5
	maxWraps   = 100 // ends a cycle
	maxMessage = 4 << 10
	maxDetails = 4 << 10
)

// Cause is what a journal keeps of an error.
type Cause struct {
	Name    string          `json:"name"`           // of its type or class, such as CardError
	Type    string          `json:"type,omitempty"` // of a Go error, such as billing.CardError
	Message string          `json:"message"`
	Code    string          `json:"code,omitempty"`    // its field Code, or the result of its method Code or ErrorCode
	Details json.RawMessage `json:"details,omitempty"` // an object with its exported fields or own properties
	Cause   *Cause          `json:"cause,omitempty"`   // the error that it wrapped
}

// Error returns the original's text.
func (c *Cause) Error() string { return c.Message }

// Unwrap returns the next cause.
func (c *Cause) Unwrap() error {
	if c.Cause == nil {
		return nil
	}
	return c.Cause
}

// Is matches a sentinel error by its type and text.
func (c *Cause) Is(target error) bool {
	return c.Type == indirect(reflect.TypeOf(target)).String() && c.Message == target.Error()
}

// As rebuilds an error of the original's type, if that is a struct with only exported fields. An error of another language matches by name.
func (c *Cause) As(target any) bool {
	into := reflect.ValueOf(target).Elem()
	t := indirect(into.Type())
	isSameType := c.Type == t.String() || c.Type == "" && c.Name == t.Name() && c.Name != "Error"
	if !isSameType || t.Kind() != reflect.Struct {
		return false
	}
	rebuilt := reflect.New(t)
	if len(c.Details) > 0 && json.Unmarshal(c.Details, rebuilt.Interface()) != nil {
		return false
	}
	for i := range t.NumField() {
		switch field := t.Field(i); {
		case !field.IsExported():
			return false
		case field.Name == "Code" && field.Type.Kind() == reflect.String && rebuilt.Elem().Field(i).IsZero():
			rebuilt.Elem().Field(i).SetString(c.Code)
		case field.Type == reflect.TypeFor[error]() && c.Cause != nil:
			rebuilt.Elem().Field(i).Set(reflect.ValueOf(c.Cause))
		}
	}
	if into.Kind() != reflect.Pointer {
		rebuilt = rebuilt.Elem()
	}
	into.Set(rebuilt)
	return true
}

func indirect(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}

// Encode returns the JSON of the Cause of err, or "" if a method of err panics, as that of a wrapped nil pointer may.
func Encode(err error) string {
	defer func() { _ = recover() }()
	text, _ := json.Marshal(describe(err, maxDepth)) // it holds only strings and valid JSON
	return string(text)
}

func describe(err error, depth int) *Cause {
	if err == nil || depth == 0 {
		return nil
	}
	for i := 0; i < maxWraps && isWrapper(err); i++ {
		err = unwrap(err)
	}
	if known, ok := err.(*Cause); ok {
		return known
	}
	t, message := indirect(reflect.TypeOf(err)), err.Error()
	c := &Cause{Name: t.Name(), Type: t.String(), Message: message[:min(len(message), maxMessage)], Cause: describe(unwrap(err), depth-1)}
	if t.PkgPath() == "errors" || t.PkgPath() == "fmt" {
		c.Name = "Error"
	}
	if t.Kind() == reflect.Struct {
		details := map[string]json.RawMessage{}
		if c.addFields(details, reflect.Indirect(reflect.ValueOf(err)), maxDetails); len(details) > 0 {
			c.Details, _ = json.Marshal(details) // each is valid JSON
		}
	}
	switch coded := err.(type) {
	case interface{ Code() string }:
		c.Code = coded.Code()
	case interface{ ErrorCode() string }:
		c.Code = coded.ErrorCode()
	}
	return c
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
	switch indirect(reflect.TypeOf(err)).PkgPath() {
	case "fmt", "errors", "parley/sdk", "parley/sdk/flow", "parley/host/native":
		return unwrap(err) != nil
	}
	return false
}

// addFields adds the fields of a struct to details while there is room, and returns the room that is left.
func (c *Cause) addFields(details map[string]json.RawMessage, value reflect.Value, room int) int {
	for i := range value.NumField() {
		field, member := value.Type().Field(i), value.Field(i)
		key, options, _ := strings.Cut(field.Tag.Get("json"), ",")
		if field.Anonymous && key == "" && reflect.Indirect(member).Kind() == reflect.Struct {
			room = c.addFields(details, reflect.Indirect(member), room)
			continue
		}
		hasMethods := member.Kind() == reflect.Interface && field.Type.NumMethod() > 0
		if !field.IsExported() || key == "-" || hasMethods || mayHoldCredentials(field.Name) {
			continue
		}
		text, err := json.Marshal(member.Interface())
		if err != nil || len(text) > room {
			continue
		}
		if field.Name == "Code" && !member.IsZero() {
			c.Code = fmt.Sprint(reflect.Indirect(member).Interface())
		}
		if strings.Contains(options, "string") {
			text, _ = json.Marshal(string(text)) // a string always encodes
		}
		details[cmp.Or(key, field.Name)] = text
		room -= len(text)
	}
	return room
}

// mayHoldCredentials names the fields in which HTTP and database libraries attach the whole call to an error.
func mayHoldCredentials(field string) bool {
	switch field {
	case "Config", "Options", "Request", "Header", "Headers":
		return true
	}
	return false
}
