package authorized

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/caller"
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

// EndDialog ends one side. A cleanup leaves the far side waiting, so it needs the role manage. The role operate may end a stuck conversation
// with an error, which then deletes no message.
func (l *Layer) EndDialog(ctx context.Context, req api.EndDialogRequest) (api.DialogEnded, error) {
	need := api.PermissionSend
	if req.Cleanup {
		need = api.PermissionManage
	} else if caller.Principal(ctx).Role == api.RoleOperate {
		need, req.KeepMessages = api.PermissionOperate, true
	}
	err := l.checkDialog(ctx, need, req.Handle)
	if err == nil && need == api.PermissionOperate {
		err = l.checkRepair(ctx, &req)
	}
	if err != nil {
		return api.DialogEnded{}, err
	}
	return l.client.EndDialog(ctx, req)
}

func (l *Layer) checkRepair(ctx context.Context, req *api.EndDialogRequest) error {
	if err := model.CheckEnding(model.Ending{Code: req.ErrorCode, Text: req.Description}); err != nil {
		return err
	}
	dialog, err := l.Dialog(ctx, req.Handle, 1)
	if err == nil && (req.ErrorCode == 0 || !dialog.IsStuck()) {
		return broker.ErrForbidden.With("the role operate may end only the side of a conversation that is parked or on a queue that is OFF, and only with an error; this needs send or manage")
	}
	return err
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
