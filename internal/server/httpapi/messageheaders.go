package httpapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"parley/api"
	"parley/broker"
	"parley/internal/server/httpapi/internal/jsonlimit"
	"parley/internal/text/timestamp"
)

const (
	headerPrefix     = "Parley-"
	propertyPrefix   = "Parley-Property-"
	propertiesHeader = "Parley-Properties"
)

// messageHeader is a request header that sets a field of the message in the body.
type messageHeader struct {
	name, description string
	set               func(m *api.Outgoing, value string) error
}

func text(field func(*api.Outgoing) *string) func(*api.Outgoing, string) error {
	return func(m *api.Outgoing, value string) error {
		*field(m) = value
		return nil
	}
}

func duration(field func(*api.Outgoing) *time.Duration) func(*api.Outgoing, string) error {
	return func(m *api.Outgoing, value string) (err error) {
		*field(m), err = timestamp.ParseDuration(value)
		return err
	}
}

func setPriority(m *api.Outgoing, value string) (err error) {
	if m.Priority, err = strconv.Atoi(value); err != nil || m.Priority == 0 {
		return errors.New("use a whole number from 1 (last) to 10 (first)")
	}
	return nil
}

// messageHeaders have the canonical names of net/http.
var messageHeaders = []messageHeader{
	{"Parley-Message-Id", "Message id; generated if absent", text(func(m *api.Outgoing) *string { return &m.MessageID })},
	{"Parley-Session-Id", "Messages of one session are handled in order", text(func(m *api.Outgoing) *string { return &m.SessionID })},
	{"Parley-Message-Type", "Message type; default DEFAULT", text(func(m *api.Outgoing) *string { return &m.Type })},
	{"Parley-Delay", "Deliver after this duration, such as 30s", duration(func(m *api.Outgoing) *time.Duration { return &m.Delay })},
	{debounceHeader.Name, debounceHeader.Description, duration(func(m *api.Outgoing) *time.Duration { return &m.Debounce })},
	{priorityHeader.Name, priorityHeader.Description, setPriority},
	{"Parley-Scheduled-Time", "Deliver at this RFC 3339 time", setScheduledTime},
	{"Parley-Ttl", "Time to live, such as 2h", duration(func(m *api.Outgoing) *time.Duration { return &m.TTL })},
	{propertiesHeader, "JSON object of strings, numbers and booleans. Parley-Property-NAME sets one string, with NAME in lower case", setProperties},
	{"Parley-Correlation-Id", "Correlation id", text(func(m *api.Outgoing) *string { return &m.CorrelationID })},
	{"Parley-Subject", "Subject", text(func(m *api.Outgoing) *string { return &m.Subject })},
	{"Parley-To", "Application-defined destination", text(func(m *api.Outgoing) *string { return &m.To })},
	{"Parley-Reply-To", "Where the receiver should reply", text(func(m *api.Outgoing) *string { return &m.ReplyTo })},
	{"Parley-Reply-To-Session-Id", "Session of the reply", text(func(m *api.Outgoing) *string { return &m.ReplyToSessionID })},
	{"Parley-Partition-Key", "Partition key", text(func(m *api.Outgoing) *string { return &m.PartitionKey })},
}

var (
	traceHeaders = []*huma.Param{
		headerParameter("traceparent", "W3C trace context; the handler's span joins this trace"),
		headerParameter("tracestate", "W3C trace state"), headerParameter("baggage", "W3C baggage"),
	}
	debounceHeader = headerParameter("Parley-Debounce", "Run the job once its id has not been started for this duration, with the latest body")
	priorityHeader = headerParameter("Parley-Priority", "The job's priority, from 1 (last) to 10 (first); default 5")
	keyHeader      = headerParameter("Idempotency-Key",
		"Repeats with this key store nothing and get the first answer, with Idempotent-Replayed: true. Remembered per queue, for 24 hours by default")
	windowHeader = headerParameter("Parley-Idempotency-Window", "Remember the Idempotency-Key for at most this duration, such as 5m")
)

// queueOnlyHeaders set what a message of a dialog cannot have.
var queueOnlyHeaders = []string{"Parley-Session-Id", "Parley-Delay", "Parley-Scheduled-Time", "Parley-Ttl"}

// messageParameters documents the headers that readMessageHeaders reads, except some and those that only the start of a job takes.
func messageParameters(except ...string) []*huma.Param {
	var params []*huma.Param
	for _, h := range messageHeaders {
		if h.name != debounceHeader.Name && h.name != priorityHeader.Name && !slices.Contains(except, h.name) {
			params = append(params, headerParameter(h.name, h.description))
		}
	}
	return append(params, traceHeaders...)
}

func setScheduledTime(m *api.Outgoing, value string) (err error) {
	if m.At, err = timestamp.Parse(value); err != nil {
		return fmt.Errorf("must be a timestamp such as 2026-01-31T02:00:00Z, got %.100q", value)
	}
	return nil
}

func setProperties(m *api.Outgoing, value string) error {
	var properties map[string]json.RawMessage
	if json.Unmarshal([]byte(value), &properties) != nil {
		return fmt.Errorf(`must be a JSON object such as {"tenant":"a","size":3}, got %.100q`, value)
	}
	if err := jsonlimit.Check([]byte(value)); err != nil {
		return fmt.Errorf("is rejected: %w", err)
	}
	return addProperties(m, properties)
}

// addProperties sets properties from their JSON values.
func addProperties(m *api.Outgoing, properties map[string]json.RawMessage) error {
	for name, raw := range properties {
		value, err := api.ParseLiteral(string(raw))
		if err != nil {
			detail, _ := broker.Explain(err)
			return invalid("the property %.100q: %s", name, detail)
		}
		if err := setOnce(m, name, value); err != nil {
			return err
		}
	}
	return nil
}

// setOnce rejects a second value, because headers have no order that could decide between the two.
func setOnce(m *api.Outgoing, name string, value any) error {
	if _, twice := m.Properties[name]; twice {
		return invalid("the property %.100q is set twice", name)
	}
	return m.SetProperty(name, value)
}

// message returns the request's body as a message, with the fields that its headers set.
func (c *call) message() (api.Outgoing, error) {
	m := api.Outgoing{Body: c.body}
	m.ContentType = c.r.Header.Get("Content-Type")
	return m, readMessageHeaders(c.r.Header, &m)
}

func readMessageHeaders(header http.Header, m *api.Outgoing) error {
	for name, values := range header {
		if !strings.HasPrefix(name, headerPrefix) || name == windowHeader.Name {
			continue
		}
		if len(values) > 1 {
			return invalid("the header %s is repeated", name)
		}
		if err := readMessageHeader(m, name, values[0]); err != nil {
			return err
		}
	}
	addTraceContext(header, m)
	return nil
}

func readMessageHeader(m *api.Outgoing, name, value string) error {
	if property, ok := strings.CutPrefix(name, propertyPrefix); ok {
		return setOnce(m, strings.ToLower(property), value)
	}
	known := slices.IndexFunc(messageHeaders, func(h messageHeader) bool { return h.name == name }) // checkParameters has rejected others
	err := messageHeaders[known].set(m, value)
	if broker.KindOf(err) == broker.ErrorInternal {
		return invalid("the header %s %v", name, err)
	}
	return err
}
