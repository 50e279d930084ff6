//go:build !wasip1

package parleytest

import (
	"encoding/json"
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
	var body string
	switch given := delivery.Body.(type) {
	case string:
		body = given
	case []byte:
		body = string(given)
	default:
		encoded, err := json.Marshal(given)
		if err != nil {
			d.t.Fatalf("the body for webhook %s: %v", name, err)
		}
		body = string(encoded)
	}
	if !utf8.ValidString(body) {
		d.t.Fatalf("the body for webhook %s is not UTF-8: a fixture delivers only text", name)
	}
	line, _ := json.Marshal(map[string]string{"webhook": name, "body": body, "id": delivery.ID, "event": delivery.Event}) // only strings
	d.request("deliver " + string(line))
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
