package admin

import (
	"context"

	"parley/api"
	"parley/broker"
)

// EachEndpoint passes conversation endpoints to yield until it returns false. An empty queue or state selects all.
func (a *Admin) EachEndpoint(ctx context.Context, queue, state string, yield func(api.Endpoint) bool) error {
	if state != "" && broker.State(state).Description() == state {
		return broker.ErrInvalid.With("state must be SO, CO, DI, DO, ER or CD, got %q", state)
	}
	return a.broker.Endpoints(ctx, queue, state, func(e broker.Endpoint) bool { return yield(api.NewEndpoint(&e)) })
}

// Dialog returns both sides of a conversation, each with up to maxMessages pending messages.
// handle may be that of either side, or the conversation id.
func (a *Admin) Dialog(ctx context.Context, handle string, maxMessages int) (api.Dialog, error) {
	sides, err := a.broker.InspectDialog(ctx, handle, maxMessages)
	if err != nil {
		return api.Dialog{}, err
	}
	return api.NewDialog(sides), nil
}

// RetainedMessages returns the received, waiting and sent messages that one side of a conversation retains, oldest first.
func (a *Admin) RetainedMessages(ctx context.Context, handle string) ([]api.RetainedMessage, error) {
	rows, err := a.broker.Retained(ctx, handle)
	messages := make([]api.RetainedMessage, len(rows))
	for i := range rows {
		messages[i] = api.RetainedMessage{Status: rows[i].RetainedStatus, Message: api.NewMessage(&rows[i].Message)}
	}
	return messages, err
}
