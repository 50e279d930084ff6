package client

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// BeginDialog starts a conversation and returns the initiator's side. Messages wait if the target service does not exist yet.
func (c *Client) BeginDialog(ctx context.Context, req api.BeginDialogRequest) (api.Endpoint, error) {
	return endpointResult(c.dialogs.Begin(ctx, req))
}

// SendOnDialog sends m to the far side of the conversation. Receive replies with api.ReceiveRequest.Conversation.
func (c *Client) SendOnDialog(ctx context.Context, handle string, m api.Outgoing) (api.Receipt, error) {
	r, err := c.dialogs.SendOn(ctx, handle, m)
	return convert.Receipt(r), err
}

// EndDialog ends one side of a conversation.
func (c *Client) EndDialog(ctx context.Context, req api.EndDialogRequest) (api.DialogEnded, error) {
	if req.Cleanup && req.ErrorCode != 0 {
		return api.DialogEnded{}, broker.ErrInvalid.With("a cleanup does not notify the far side, so it cannot carry an error: choose one")
	}
	if req.Cleanup && req.KeepMessages {
		return api.DialogEnded{}, broker.ErrInvalid.With("a cleanup drops the conversation's messages, so it cannot keep them: choose one")
	}
	side, _ := c.broker.Endpoint(ctx, req.Handle) // End reports what is wrong with the handle
	if err := c.dialogs.End(ctx, req.Handle, model.Ending{Code: req.ErrorCode, Text: req.Description, Cleanup: req.Cleanup, KeepMessages: req.KeepMessages}, req.Wait); err != nil {
		return api.DialogEnded{ConversationHandle: req.Handle}, err
	}
	return api.DialogEnded{ConversationHandle: req.Handle, Ended: true, Warning: compensationWarning(&side, &req)}, nil
}

// compensationWarning is "" unless ending that side of a workflow's dialog keeps an Error from the service's handler.
func compensationWarning(side *broker.Endpoint, req *api.EndDialogRequest) string {
	isConversing := side.State == broker.StateConversing
	switch {
	case jobview.IsWorkflowService(side.Service) && isConversing && req.Cleanup:
		return "service " + side.FarService + " is not told, so it will not compensate; undo its work by hand"
	case !jobview.IsWorkflowService(side.FarService):
		return ""
	case isConversing && (req.Cleanup || req.ErrorCode != 0), side.State == broker.StateError && side.Waiting > 0:
		return "the handler of service " + side.Service + " gets no Error, so it will not compensate; undo its work by hand. " +
			"To tell both sides, end the workflow's side or dead-letter its message instead"
	}
	return ""
}

// SetTimer sets, replaces or cancels the timer of one side, and returns it as stored.
func (c *Client) SetTimer(ctx context.Context, req api.TimerRequest) (api.Timer, error) {
	var err error
	if req.LockToken != "" {
		err = c.broker.TimerUnderLock(ctx, req.LockToken, req.Handle, req.After, req.Cron, req.TimeZone)
	} else {
		err = c.broker.Timer(ctx, req.Handle, req.After, req.Cron, req.TimeZone, req.Wait)
	}
	if err != nil {
		return api.Timer{}, err
	}
	e, err := c.broker.Endpoint(ctx, req.Handle)
	return convert.Timer(&e), err
}

// MoveDialog moves a conversation to another conversation group. State stays with the old group.
func (c *Client) MoveDialog(ctx context.Context, req api.MoveDialogRequest) (api.Endpoint, error) {
	if err := c.broker.Move(ctx, req.Handle, req.Group, req.Wait); err != nil {
		return api.Endpoint{}, err
	}
	return c.Endpoint(ctx, req.Handle)
}

// Endpoint returns one side of a conversation.
func (c *Client) Endpoint(ctx context.Context, handle string) (api.Endpoint, error) {
	return endpointResult(c.broker.Endpoint(ctx, handle))
}

func endpointResult(e broker.Endpoint, err error) (api.Endpoint, error) {
	if err != nil {
		return api.Endpoint{}, err
	}
	return convert.Endpoint(&e), nil
}
