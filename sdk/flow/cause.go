package flow

import (
	"encoding/json"
	"errors"
	"reflect"

	"parley/sdk/internal/cause"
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
	return c.Type == cause.Indirect(reflect.TypeOf(target)).String() && c.Message == target.Error() || errors.Is(c.joined(), target)
}

// joined returns the errors that the original was joined with, or nil.
func (c *Cause) joined() error {
	var details map[string]json.RawMessage
	var others []*Cause
	if json.Unmarshal(c.Details, &details) != nil || json.Unmarshal(details[cause.JoinedDetail], &others) != nil {
		return nil
	}
	var all []error
	for _, other := range others {
		if other != nil {
			all = append(all, other)
		}
	}
	return errors.Join(all...)
}

// As rebuilds an error of the original's type, if that is a struct with only exported fields. An error of another language matches by name.
func (c *Cause) As(target any) bool {
	if c.rebuild(target) {
		return true
	}
	// In the original, the causes of the first error came before the other errors.
	joined := c.joined()
	return joined != nil && errors.As(errors.Join(c.Unwrap(), joined), target)
}

func (c *Cause) rebuild(target any) bool {
	into := reflect.ValueOf(target).Elem()
	t := cause.Indirect(into.Type())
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

// recorded lets package cause pass c on as it is.
func recorded(err error, joined []byte) (text []byte, isCause bool) {
	c, ok := err.(*Cause)
	if !ok {
		return nil, false
	}
	passed := *c
	if joined != nil {
		var details map[string]json.RawMessage
		var earlier, later []json.RawMessage
		if _ = json.Unmarshal(c.Details, &details); details == nil { // it may have none
			details = map[string]json.RawMessage{}
		}
		_, _ = json.Unmarshal(details[cause.JoinedDetail], &earlier), json.Unmarshal(joined, &later)
		details[cause.JoinedDetail], _ = json.Marshal(append(earlier, later...))
		passed.Details, _ = json.Marshal(details)
	}
	text, _ = json.Marshal(&passed) // invalid details leave the error without a cause
	return text, true
}

func init() { cause.Recorded = recorded }
