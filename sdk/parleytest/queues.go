//go:build !wasip1

package parleytest

import (
	"encoding/json"
	"net/http"
	"net/url"
	"unicode/utf8"
)

// Delivery is a request of a webhook's sender.
type Delivery struct {
	Body  any    // a string or a []byte is sent as it is, and any other value as JSON
	ID    string // default: a new one
	Event string // only for a sender that has it in a header, such as GitHub
}

// DeliverWebhook signs a delivery for a webhook of the config file, and posts it.
func (d *Dev) DeliverWebhook(name string, delivery Delivery) {
	d.t.Helper()
	d.requestWith("deliver", map[string]string{"webhook": name, "body": d.text(delivery.Body), "id": delivery.ID, "event": delivery.Event})
}

func (d *Dev) requestWith(verb string, fields map[string]string) reply {
	d.t.Helper()
	line, _ := json.Marshal(fields) // only strings
	return d.request(verb + " " + string(line))
}

func (d *Dev) text(body any) (text string) {
	d.t.Helper()
	switch given := body.(type) {
	case string:
		text = given
	case []byte:
		text = string(given)
	default:
		encoded, err := json.Marshal(given)
		if err != nil {
			d.t.Fatalf("the body cannot be encoded: %v", err)
		}
		text = string(encoded)
	}
	if !utf8.ValidString(text) {
		d.t.Fatal("the body is not UTF-8: a fixture delivers only text")
	}
	return text
}

// Outgoing is a message to send.
type Outgoing struct {
	Body       any            `json:"body"` // as that of a Delivery
	Type       string         `json:"message_type,omitempty"`
	ID         string         `json:"message_id,omitempty"`
	Session    string         `json:"session_id,omitempty"`
	Properties map[string]any `json:"properties,omitempty"`
}

// Send sends a message to a queue, or publishes it to a topic.
func (d *Dev) Send(queue string, m Outgoing) {
	d.t.Helper()
	m.Body = d.text(m.Body)
	d.call(http.MethodPost, "/v1/queues/"+url.PathEscape(queue)+"/batch", "", map[string][]Outgoing{"messages": {m}}, new(any))
}

// Message is a part of a message as the HTTP API shows it.
type Message struct {
	ID         string         `json:"message_id"`
	Type       string         `json:"message_type"`
	Status     string         `json:"status"`
	Body       string         `json:"body"`
	Properties map[string]any `json:"properties"`
	Reason     string         `json:"reason"` // of a dead letter
}

// Peek returns the messages of a queue, or of a path such as orders/$DeadLetterQueue, once nothing more happens without a jump of the clock.
func (d *Dev) Peek(queue string) []Message {
	d.t.Helper()
	d.Advance(0)
	return d.request("peek " + queue).Messages
}
