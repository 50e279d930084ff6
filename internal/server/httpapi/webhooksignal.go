package httpapi

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// WebhookSignal describes the signal that a webhook's deliveries become. Its value is the delivery's body.
type WebhookSignal struct {
	Name string
	Job  string        // where the JSON body has the job's id: keys and array indexes, joined by dots
	Wait time.Duration // for a job that does not exist yet; 0: model.DefaultSignalWait
}

var jsonInteger = regexp.MustCompile(`^-?[0-9]+$`)

// jobIDAt returns the string or integer at path. An integer keeps all its digits.
func jobIDAt(body []byte, path string) (string, error) {
	if !json.Valid(body) {
		return "", invalid("this webhook signals a job, so its body must be JSON; set the sender's content type to application/json")
	}
	value, missingKey := jsonAt(body, path)
	if value == nil {
		return "", invalid("the body has no job id at %s, because it lacks %q; correct signal.job, or send only events that have it", path, missingKey)
	}
	if jsonInteger.Match(value) {
		return string(value), nil
	}
	var id string
	if json.Unmarshal(value, &id) != nil || id == "" {
		return "", invalid("the job id at %s must be an integer or a string that is not empty", path)
	}
	return id, nil
}

// jsonAt returns the value at path, or nil and the first key that is missing.
func jsonAt(value json.RawMessage, path string) (found json.RawMessage, missingKey string) {
	for key := range strings.SplitSeq(path, ".") {
		if value = jsonMember(value, key); value == nil {
			return nil, key
		}
	}
	return value, ""
}

// jsonMember returns a member of an object or an element of an array, or nil.
func jsonMember(value json.RawMessage, key string) json.RawMessage {
	var object map[string]json.RawMessage
	if json.Unmarshal(value, &object) == nil {
		return object[key]
	}
	var array []json.RawMessage
	index, err := strconv.Atoi(key)
	if err != nil || json.Unmarshal(value, &array) != nil || index < 0 || index >= len(array) {
		return nil
	}
	return array[index]
}
