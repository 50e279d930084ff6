package model

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// ReasonInvalidResult is the reason of a dead letter whose handler returned a value that JSON cannot hold.
const ReasonInvalidResult = "InvalidResult"

// Limits of a stored cause. All but the first are in bytes.
const (
	maxCauseDepth   = 5
	maxCauseName    = 128
	maxCauseMessage = 1 << 10
	maxCauseDetails = 4 << 10 // of the whole chain
)

// cause is an error as data, for the workflow that catches it.
type cause struct {
	Name    string                     `json:"name"`
	Type    string                     `json:"type,omitempty"`
	Message string                     `json:"message"`
	Code    string                     `json:"code,omitempty"`
	Details map[string]json.RawMessage `json:"details,omitempty"`
	Cause   *cause                     `json:"cause,omitempty"`
}

// BoundCause returns the JSON of an error as Settlement.Cause takes it, or "" if text is not such JSON. It is an object with the strings name,
// message, code and type (a Go type), the object details, and a cause of the same form. Long strings are truncated, and the largest details are
// dropped.
func BoundCause(text string) string {
	var first *cause
	if text == "" || json.Unmarshal([]byte(text), &first) != nil || first == nil {
		return ""
	}
	return first.encode()
}

// CauseOfReason returns the Settlement.Cause of a failure that has only a reason, such as ReasonDeadlineExceeded.
func CauseOfReason(reason, message string) string {
	return (&cause{Name: reason, Code: reason, Message: message}).encode()
}

func (c *cause) encode() string {
	c.trim(maxCauseDepth, maxCauseDetails)
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(c) // it holds only strings and valid JSON
	return strings.ToValidUTF8(strings.TrimSpace(text.String()), "?")
}

func (c *cause) trim(depth, room int) {
	cut := func(text string, limit int) string { return strings.ToValidUTF8(text[:min(len(text), limit)], "") }
	c.Name, c.Type, c.Code = cut(c.Name, maxCauseName), cut(c.Type, maxCauseName), cut(c.Code, maxCauseName)
	c.Message = cut(c.Message, maxCauseMessage)

	size := func(key string) int { return len(key) + len(`"":,`) + len(c.Details[key]) }
	smallestFirst := func(a, b string) int { return cmp.Or(size(a)-size(b), strings.Compare(a, b)) }
	for _, key := range slices.SortedFunc(maps.Keys(c.Details), smallestFirst) {
		if size(key) > room {
			delete(c.Details, key)
		} else {
			room -= size(key)
		}
	}
	if depth == 1 {
		c.Cause = nil
	} else if c.Cause != nil {
		c.Cause.trim(depth-1, room)
	}
}
