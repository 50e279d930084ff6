package admin

import (
	"cmp"
	"context"

	"parley/api"
	"parley/broker"
)

// EachEndpoint passes conversation endpoints to yield until it returns false. An empty queue or state selects all.
func (a *Admin) EachEndpoint(ctx context.Context, queue, state string, yield func(api.Endpoint) bool) error {
	if err := checkState(state); err != nil {
		return err
	}
	return a.broker.Endpoints(ctx, queue, state, func(e broker.Endpoint) bool { return yield(api.NewEndpoint(&e)) })
}

// EndpointPage is one page of EachEndpoint, with the cursor of the next, or "" after the last. visible, unless nil, restricts it to some queues.
func (a *Admin) EndpointPage(ctx context.Context, queue, state, cursor string, limit int, visible func(queue string) bool) ([]api.Endpoint, string, error) {
	err := checkState(state)
	if err == nil && queue != "" {
		_, err = a.broker.Queue(ctx, queue)
	}
	if err != nil {
		return nil, "", err
	}
	wanted := func(name string) bool {
		return (queue == "" || name == broker.EntityName(queue)) && (visible == nil || visible(name))
	}
	found, next, err := a.broker.EndpointPage(ctx, wanted, state, cursor, cmp.Or(max(limit, 0), api.DefaultPageSize))
	endpoints := make([]api.Endpoint, len(found))
	for i := range found {
		endpoints[i] = api.NewEndpoint(&found[i])
	}
	return endpoints, next, err
}

func checkState(state string) error {
	if state != "" && broker.State(state).Description() == state {
		return broker.ErrInvalid.With("state must be SO, CO, DI, DO, ER or CD, got %q", state)
	}
	return nil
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
