package admin

import (
	"cmp"
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// EachEndpoint passes conversation endpoints to yield until it returns false. An empty queue or state selects all.
func (a *Admin) EachEndpoint(ctx context.Context, queue, state string, yield func(api.Endpoint) bool) error {
	if err := mayReadOrList(ctx, queue); err != nil {
		return err
	}
	if err := checkState(state); err != nil {
		return err
	}
	return a.broker.Endpoints(ctx, queue, state, func(e broker.Endpoint) bool {
		return !principal(ctx).InScope(e.Queue) || yield(convert.Endpoint(&e))
	})
}

// EndpointPage is one page of EachEndpoint, with the cursor of the next, or "" after the last. visible, unless nil, restricts it to some queues.
func (a *Admin) EndpointPage(ctx context.Context, queue, state, cursor string, limit int, visible func(queue string) bool) ([]api.Endpoint, string, error) {
	if err := mayReadOrList(ctx, queue); err != nil {
		return nil, "", err
	}
	err := checkState(state)
	if err == nil && queue != "" {
		_, err = a.broker.Queue(ctx, queue)
	}
	if err != nil {
		return nil, "", err
	}
	wanted := func(name string) bool {
		return (queue == "" || name == broker.EntityName(queue)) && principal(ctx).InScope(name) && (visible == nil || visible(name))
	}
	found, next, err := a.broker.EndpointPage(ctx, wanted, state, cursor, cmp.Or(max(limit, 0), api.DefaultPageSize))
	return convert.All(found, convert.Endpoint), next, err
}

func checkState(state string) error {
	if state != "" && broker.State(state).Description() == state {
		return broker.ErrInvalid.With("state must be SO, CO, DI, DO, ER or CD, got %q", state)
	}
	return nil
}

// Dialog returns both sides of a conversation, each with up to maxMessages pending messages.
// handle may be that of either side, or the conversation id. A far side outside the scope is left out.
func (a *Admin) Dialog(ctx context.Context, handle string, maxMessages int) (api.Dialog, error) {
	if err := mayList(ctx); err != nil {
		return api.Dialog{}, err
	}
	sides, err := a.broker.InspectDialog(ctx, handle, maxMessages)
	p := principal(ctx)
	if broker.KindOf(err) == broker.ErrorNotFound && !p.Unscoped() || err == nil && !p.InScope(sides[0].Queue) {
		err = foreignConversation(p, handle)
	}
	if err != nil {
		return api.Dialog{}, err
	}
	dialog := convert.Dialog(sides)
	if dialog.FarSide != nil && !p.InScope(dialog.FarSide.Queue) {
		dialog = api.Dialog{DialogSide: dialog.DialogSide, Job: dialog.Job, Sides: sides[:1:1]} // the summary may come from the far side too
	}
	if dialog.Job != nil && !p.InScope(dialog.Job.Queue) {
		dialog.Job = nil
		sides[0].JobQueue, sides[0].JobID, sides[0].JobUID = "", "", ""
	}
	return dialog, nil
}

// RetainedMessages returns the received, waiting and sent messages that one side of a conversation retains, oldest first.
func (a *Admin) RetainedMessages(ctx context.Context, handle string) ([]api.RetainedMessage, error) {
	if err := a.AuthorizeDialog(ctx, principal(ctx), api.PermissionRead, handle); err != nil {
		return nil, err
	}
	rows, err := a.broker.Retained(ctx, handle)
	return convert.All(rows, newRetainedMessage), err
}

func newRetainedMessage(row *model.RetainedMessage) api.RetainedMessage {
	return api.RetainedMessage{Status: row.RetainedStatus, Message: convert.Message(&row.Message)}
}
