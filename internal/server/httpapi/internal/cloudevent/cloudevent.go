// Package cloudevent converts CloudEvents 1.0 in their HTTP binding to messages.
package cloudevent

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/server/httpapi/internal/jsonlimit"
	"parley/internal/text/usertext"
)

// Media types of the structured and the batch mode. Any other type means binary mode.
const (
	Structured = "application/cloudevents+json"
	Batch      = "application/cloudevents-batch+json"
)

// ErrFormat is returned for a structured event in a format other than JSON.
var ErrFormat = errors.New("only the JSON event format is supported: use " + Structured + ", " + Batch + " or binary mode")

// propertyPrefix precedes an attribute's name in a property, as in the Kafka binding. With an underscore, filters need no quoting.
const propertyPrefix = "ce_"

// Parse returns the events of a request, each as a message. It accepts at most limit events, with maxProperties properties in all.
func Parse(header http.Header, body []byte, limit, maxProperties int) ([]api.Outgoing, error) {
	mediaType, _, _ := mime.ParseMediaType(header.Get("Content-Type"))
	var events []json.RawMessage
	text := usertext.TrimMark(body)
	switch {
	case mediaType == Structured:
		events = append(events, text)
	case mediaType == Batch:
		if n := jsonlimit.Entries(text); n > limit {
			return nil, broker.ErrMessageSize.With("the batch has %d events, and the limit is %d: split it", n, limit)
		}
		if err := json.Unmarshal(text, &events); err != nil {
			return nil, invalid("a batch must be a JSON array of events: %v", err)
		}
	case strings.HasPrefix(mediaType, "application/cloudevents"):
		return nil, ErrFormat
	default:
		m, err := binary(header, body)
		return []api.Outgoing{m}, err
	}
	messages := make([]api.Outgoing, len(events))
	properties := 0
	for i, text := range events {
		var err error
		if messages[i], err = structured(text); err != nil {
			return nil, fmt.Errorf("event %d: %w", i, err)
		}
		if properties += len(messages[i].Properties); properties > maxProperties {
			return nil, broker.ErrMessageSize.With("the batch has more than %d attributes: split it", maxProperties)
		}
	}
	return messages, nil
}

// Identity is what makes m's event unique: its source and its id.
func Identity(m *api.Outgoing) string {
	return fmt.Sprintf("%q%q", m.Properties[propertyPrefix+"source"], m.Properties[propertyPrefix+"id"])
}

func invalid(format string, args ...any) error { return broker.ErrInvalid.With(format, args...) }

func binary(header http.Header, body []byte) (api.Outgoing, error) {
	attributes := map[string]any{}
	for name, values := range header {
		name, ok := strings.CutPrefix(strings.ToLower(name), "ce-")
		if !ok {
			continue
		}
		if len(values) > 1 {
			return api.Outgoing{}, invalid("the header ce-%.100s is repeated", name)
		}
		attributes[name] = headerValue(values[0])
	}
	if contentType := header.Get("Content-Type"); contentType != "" {
		attributes["datacontenttype"] = contentType
	}
	return message(attributes, body)
}

// quotedString and quotedPair are those of RFC 7230, section 3.2.6.
var (
	quotedString = regexp.MustCompile(`^"(?:[^"\\]|\\.)*"$`)
	quotedPair   = regexp.MustCompile(`\\(.)`)
)

// headerValue unquotes a value and then percent-decodes it, as section 3.1.3.2 of the binding says. What is not valid percent-encoding stays
// as it is, because not every SDK applies it.
func headerValue(value string) string {
	if quotedString.MatchString(value) {
		value = quotedPair.ReplaceAllString(value[1:len(value)-1], "$1")
	}
	if decoded, err := url.PathUnescape(value); err == nil && utf8.ValidString(decoded) {
		return decoded
	}
	return value
}

func structured(text []byte) (api.Outgoing, error) {
	if n := jsonlimit.Entries(text); n > 2*model.MaxProperties { // closer to the limit, the broker counts exactly
		return api.Outgoing{}, broker.ErrPropertyCount.With("the event has %d attributes, the limit is %d; put them into data", n, model.MaxProperties)
	}
	var members map[string]json.RawMessage
	if err := json.Unmarshal(text, &members); err != nil || !utf8.Valid(text) {
		return api.Outgoing{}, invalid("an event must be a JSON object in UTF-8")
	}
	attributes := map[string]any{}
	for name, raw := range members {
		if name == "data" || name == "data_base64" || isNull(raw) {
			continue
		}
		if err := jsonlimit.Check(raw); err != nil {
			return api.Outgoing{}, invalid("the attribute %.100q: %v", name, err)
		}
		value, err := api.ParseLiteral(string(raw))
		if err != nil {
			detail, _ := broker.Explain(err)
			return api.Outgoing{}, invalid("the attribute %.100q: %s", name, detail)
		}
		attributes[name] = value
	}
	body, err := data(members["data"], members["data_base64"], attributes)
	if err != nil {
		return api.Outgoing{}, err
	}
	return message(attributes, body)
}

func isNull(raw json.RawMessage) bool { return raw == nil || bytes.Equal(raw, []byte("null")) }

// data returns the payload of a structured event as binary mode would carry it, and fills in the implied datacontenttype.
func data(plain, encoded json.RawMessage, attributes map[string]any) ([]byte, error) {
	var text string
	if !isNull(encoded) {
		err := json.Unmarshal(encoded, &text)
		body, notBase64 := base64.StdEncoding.DecodeString(text)
		if err != nil || notBase64 != nil || !isNull(plain) {
			return nil, invalid("data_base64 must be a base64 string, in an event without data")
		}
		return body, nil
	}
	if plain == nil {
		return nil, nil
	}
	if attributes["datacontenttype"] == nil {
		attributes["datacontenttype"] = "application/json"
	}
	mediaType, _, _ := mime.ParseMediaType(fmt.Sprint(attributes["datacontenttype"]))
	if !strings.HasSuffix(mediaType, "/json") && !strings.HasSuffix(mediaType, "+json") && json.Unmarshal(plain, &text) == nil {
		if err := jsonlimit.Check(plain); err != nil {
			return nil, invalid("data: %v; send binary data in data_base64", err)
		}
		return []byte(text), nil
	}
	return plain, nil
}

var attributeName = regexp.MustCompile(`^[a-z0-9]+$`)

func message(attributes map[string]any, body []byte) (api.Outgoing, error) {
	m := api.Outgoing{Body: body}
	if err := checkAttributes(attributes); err != nil {
		return m, err
	}
	m.Subject, _ = attributes["subject"].(string)
	m.ContentType, _ = attributes["datacontenttype"].(string)
	delete(attributes, "datacontenttype")
	for name, value := range attributes {
		if !attributeName.MatchString(name) {
			return m, invalid("the attribute name %.100q must have only lower-case letters and digits", name)
		}
		if !broker.TraceProperty(name) {
			name = propertyPrefix + name
		}
		if err := m.SetProperty(name, value); err != nil {
			return m, err
		}
	}
	return m, m.SetProperty("event", attributes["type"])
}

func checkAttributes(attributes map[string]any) error {
	for _, name := range []string{"specversion", "id", "source", "type"} {
		if text, _ := attributes[name].(string); text == "" {
			return invalid("the event needs the attribute %s, a string; in binary mode, send the header ce-%[1]s", name)
		}
	}
	if attributes["specversion"] != "1.0" {
		return invalid("specversion must be 1.0, got %.20q", attributes["specversion"])
	}
	if at, stated := attributes["time"]; stated {
		if _, err := time.Parse(time.RFC3339Nano, strings.ToUpper(fmt.Sprint(at))); err != nil {
			return invalid("the attribute time must be a timestamp such as 2026-01-31T02:00:00Z")
		}
	}
	return nil
}
