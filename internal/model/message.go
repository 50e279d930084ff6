package model

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"unicode/utf8"

	"parley/broker"
)

// MaxAttempts is how many attempts are recorded per message. MaxAttemptText is the approximate size limit of each one's text, in bytes.
const (
	MaxAttempts    = 10
	MaxAttemptText = 200
)

// OutcomeDeadLettered is the Outcome of an attempt whose handler or receiver asked for a dead letter.
const OutcomeDeadLettered = "DeadLettered"

// MaxReasonChars is the greatest length of a dead-letter reason, description and last error, in characters (ST-4).
const MaxReasonChars = 4096

// Receipt is the answer to an accepted send.
type Receipt struct {
	SequenceNumber int64 // 0 for a duplicate
	MessageID      string
	Duplicate      bool // it was dropped, because its id is that of an unfinished job, or of a recent message in a queue that detects duplicates
	// Unrouted says that a topic dropped it, because no subscription selected it. It is false for a message that waits at the topic, such as a delayed one.
	Unrouted bool
}

// IdempotencyKey returns the key for one external action of the message with that uid. label tells the actions of a message apart.
// The key is formatted as a version 4 UUID, which some APIs require.
func IdempotencyKey(namespace, uid, label string) string {
	k := sha256.Sum256([]byte(namespace + "\n" + uid + "\n" + label))
	k[6], k[8] = k[6]&0x0f|0x40, k[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", k[:4], k[4:6], k[6:8], k[8:10], k[10:16])
}

// PropertyFromJSON returns the property value of v, which was decoded with json.Decoder.UseNumber. A number without a point or an exponent is an
// integer, and is never rounded to a float.
func PropertyFromJSON(v any) (any, error) {
	switch v := v.(type) {
	case json.Number:
		if strings.ContainsAny(string(v), ".eE") {
			return broker.PropertyFloat.Value(string(v))
		}
		return broker.PropertyInteger.Value(string(v))
	case bool, string:
		return v, nil
	}
	return nil, broker.ErrInvalid.With("the value is not a scalar: it must be a string, a number or a boolean; put lists and objects into the body, and omit null values")
}

// fetchDefaultType is what fetch sends with any string, JSON included, so it says nothing about the body.
const fetchDefaultType = "text/plain;charset=UTF-8"

// IsAmbiguousText reports whether data is plain text that, without its content type, would be read as another JSON value, such as the number 12345,
// or as no value. Text that holds a JSON object or array always counts as JSON.
func IsAmbiguousText(contentType string, data []byte) bool {
	mediaType, _, _ := strings.Cut(contentType, ";")
	if !strings.EqualFold(strings.TrimSpace(mediaType), "text/plain") || contentType == fetchDefaultType {
		return false
	}
	if value := bytes.TrimSpace(data); len(value) > 0 && (value[0] == '{' || value[0] == '[') {
		return false
	}
	return len(data) == 0 || json.Valid(data) && utf8.Valid(data)
}

// CheckMessageID returns an error if ctx expects another id at that sequence number of path.
func CheckMessageID(ctx context.Context, path string, seq int64, id string) error {
	expected := broker.MessageIDs(ctx)[seq]
	if expected == "" || expected == id {
		return nil
	}
	return broker.ErrUnknownMessage.With("number %d of %s belongs to another message than %q, and that was left alone; "+
		"numbers are reused after Redis loses writes or a queue is created again", seq, path, expected).WithHint(": find yours with parley trace")
}
