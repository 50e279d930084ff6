package client

import (
	"context"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/sbxml"
)

// callLifetime bounds how long the target's side of a call stays if its caller has gone.
const callLifetime = 24 * time.Hour

// Call begins a dialog, sends one message, waits for the first answer and ends the dialog. The answer is nil if the target ended the dialog
// without one.
//
// It returns broker.ErrCallFailed if the target ends the dialog with an error, and broker.ErrCallTimeout after req.Wait. A request that timed out
// may still be handled; its answer is dropped.
func (c *Client) Call(ctx context.Context, req api.CallRequest) (*api.Message, error) {
	e, err := c.dialogs.Begin(ctx, broker.Dialog{From: req.From, To: req.To, Contract: req.Contract, Lifetime: callLifetime})
	if err != nil {
		return nil, err
	}
	answer, err := c.ask(ctx, &e, &req)
	c.endCall(ctx, e.Handle, answer)
	if err != nil {
		return nil, err
	}
	switch answer.Stored.Kind {
	case broker.KindEndDialog:
		return nil, nil
	case broker.KindError:
		code, description, _ := sbxml.Parse(answer.Stored.Body) // the broker wrote it
		return nil, broker.ErrCallFailed.With("error %d from %s: %s", code, req.To, description)
	}
	answer.Lock = nil
	return answer, nil
}

func (c *Client) ask(ctx context.Context, e *broker.Endpoint, req *api.CallRequest) (*api.Message, error) {
	if _, err := c.dialogs.SendOn(ctx, e.Handle, req.Message); err != nil {
		return nil, err
	}
	answers, err := c.Receive(ctx, api.ReceiveRequest{Path: e.Queue, Conversation: e.Handle, Wait: req.Wait})
	if err != nil {
		return nil, err
	}
	if len(answers) == 0 {
		return nil, broker.ErrCallTimeout.With("%s did not answer within %v; the request may still be handled", req.To, req.Wait)
	}
	return &answers[0], nil
}

// endCall ends the caller's side. Failures are left to the dialog's lifetime.
func (c *Client) endCall(ctx context.Context, handle string, answer *api.Message) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleGrace)
	defer cancel()
	if answer != nil {
		_ = c.Complete(ctx, *answer)
	}
	// Without an answer the target is not told: after an EndDialog its handler's reply would fail, and count as a poison message.
	_ = c.dialogs.End(ctx, handle, broker.Ending{Cleanup: answer == nil}, api.DefaultGroupWait)
}
