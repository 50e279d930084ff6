package native

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/broker"
)

// ByType maps message types to handlers. The "*" handler gets all other types, and the "DEFAULT" handler gets untyped messages.
type ByType map[string]Handler

// Handle implements Handler. A message without a handler is dead-lettered with the reason UnknownMessageType, unless it only
// reports the end of a dialog.
func (handlers ByType) Handle(ctx context.Context, m *Message) error {
	for _, key := range [...]string{m.Type, "*"} {
		if handler := handlers[key]; handler != nil {
			return handler.Handle(ctx, m)
		}
	}
	if m.Type == broker.TypeEndDialog {
		return nil
	}
	known := strings.Join(slices.Sorted(maps.Keys(handlers)), ", ")
	return DeadLetter("UnknownMessageType",
		fmt.Sprintf("no handler for the message type %q; add one, or send one of these types: %s", m.Type, known))
}
