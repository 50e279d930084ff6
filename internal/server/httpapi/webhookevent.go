package httpapi

import (
	"encoding/json"
	"slices"
)

// eventOf returns a delivery's event: that of its provider, or the string at EventField.
func (w *Webhook) eventOf(body []byte, ofProvider string) string {
	if w.EventField == "" {
		return ofProvider
	}
	value, _ := jsonAt(body, w.EventField)
	var event string
	_ = json.Unmarshal(value, &event) // a body without that string has no event
	return event
}

// takes reports whether Events lets a delivery through. One without an event is an error, or a wrong setting would drop them all in silence.
func (w *Webhook) takes(event string) (bool, error) {
	if needsEvent := len(w.Events) > 0 || w.TypeFromEvent; needsEvent && event == "" {
		return false, invalid("the delivery names no event, and this webhook has events or type_from_event; correct its event_field or event_header")
	}
	return len(w.Events) == 0 || slices.Contains(w.Events, event), nil
}
