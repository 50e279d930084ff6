package sdk

import (
	"maps"
	"slices"
	"strings"
)

// ByType maps message types to handlers. The "*" handler gets all other types, and the "DEFAULT" handler gets untyped messages.
//
//	func init() { sdk.Handle(sdk.ByType{"checkout": flow.Handler(checkout), "receipt": receipt}.Handle) }
type ByType map[string]func(*Unit, Message) error

// Handle calls the handler of each message, until one fails. A message without a handler is dead-lettered with the reason
// UnknownMessageType, unless it only reports the end of a dialog.
func (handlers ByType) Handle(u *Unit) error {
	for m := range u.Messages() {
		handler := handlers[m.Type()]
		if handler == nil {
			handler = handlers["*"]
		}
		if handler == nil {
			handler = handlers.reject
		}
		if err := handler(u, m); err != nil {
			return err
		}
	}
	return nil
}

func (handlers ByType) reject(u *Unit, m Message) error {
	if m.Kind() == EndDialog {
		return nil
	}
	const reason = "UnknownMessageType"
	known := strings.Join(slices.Sorted(maps.Keys(handlers)), ", ")
	description := `no handler for the message type "` + m.Type() + `"; add one, or send one of these types: ` + known
	if u.Len() == 1 {
		return DeadLetter(reason, description)
	}
	return m.DeadLetter(reason, description)
}
