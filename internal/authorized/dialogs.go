package authorized

import (
	"context"

	"parley/api"
	"parley/internal/caller"
)

// Call sends a request on a new dialog, and waits for the reply.
func (l *Layer) Call(ctx context.Context, req api.CallRequest) (*api.Message, error) {
	if err := l.AuthorizeServices(ctx, caller.Principal(ctx), api.PermissionSend, req.From, req.To); err != nil {
		return nil, err
	}
	return l.client.Call(ctx, req)
}

// BeginDialog starts a conversation.
func (l *Layer) BeginDialog(ctx context.Context, req api.BeginDialogRequest) (api.Endpoint, error) {
	if err := l.AuthorizeServices(ctx, caller.Principal(ctx), api.PermissionSend, req.From, req.To); err != nil {
		return api.Endpoint{}, err
	}
	return l.client.BeginDialog(ctx, req)
}

func (l *Layer) checkDialog(ctx context.Context, need api.Permission, handle string) error {
	return l.AuthorizeDialog(ctx, caller.Principal(ctx), need, handle)
}

// Endpoint returns one side of a conversation.
func (l *Layer) Endpoint(ctx context.Context, handle string) (api.Endpoint, error) {
	if err := l.checkDialog(ctx, api.PermissionRead, handle); err != nil {
		return api.Endpoint{}, err
	}
	return l.client.Endpoint(ctx, handle)
}

// SendOnDialog sends m to the far side.
func (l *Layer) SendOnDialog(ctx context.Context, handle string, m api.Outgoing) (api.Receipt, error) {
	if err := l.checkDialog(ctx, api.PermissionSend, handle); err != nil {
		return api.Receipt{}, err
	}
	return l.client.SendOnDialog(ctx, handle, caller.Traced(ctx, m))
}

// EndDialog ends one side. A cleanup leaves the far side waiting, so it needs the role manage.
func (l *Layer) EndDialog(ctx context.Context, req api.EndDialogRequest) (api.DialogEnded, error) {
	need := api.PermissionSend
	if req.Cleanup {
		need = api.PermissionManage
	}
	if err := l.checkDialog(ctx, need, req.Handle); err != nil {
		return api.DialogEnded{}, err
	}
	return l.client.EndDialog(ctx, req)
}

// SetTimer sets, replaces or cancels the timer of one side.
func (l *Layer) SetTimer(ctx context.Context, req api.TimerRequest) (api.Timer, error) {
	if err := l.checkDialog(ctx, api.PermissionSend, req.Handle); err != nil {
		return api.Timer{}, err
	}
	return l.client.SetTimer(ctx, req)
}

// MoveDialog moves one side to another conversation group.
func (l *Layer) MoveDialog(ctx context.Context, req api.MoveDialogRequest) (api.Endpoint, error) {
	if err := l.checkDialog(ctx, api.PermissionManage, req.Handle); err != nil {
		return api.Endpoint{}, err
	}
	return l.client.MoveDialog(ctx, req)
}
