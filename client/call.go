package client

import (
	"context"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/sbxml"
	"parley/internal/text/english"
)

// callLifetime bounds how long the target's side of a call stays if its caller has gone.
const callLifetime = 24 * time.Hour

// A call that waits checks whether an answer can still come, at intervals that double from the first to the longest.
const (
	firstCallCheck   = 100 * time.Millisecond
	longestCallCheck = time.Second
)

// Call begins a dialog, sends one message, waits for the first answer and ends the dialog. The answer is nil if the target ended the dialog
// without one.
//
// It returns broker.ErrQueueDisabled, without sending, if the target's queue takes no messages. It returns broker.ErrCallFailed if the target ends
// the dialog with an error, the request is dead-lettered or the queue is turned off, and broker.ErrCallTimeout after req.Wait. A request that is
// still in the queue may be handled later; its answer is dropped.
func (c *Client) Call(ctx context.Context, req api.CallRequest) (*api.Message, error) {
	queue, status, last, err := c.broker.ServiceStatus(ctx, req.To)
	if err != nil {
		return nil, err
	}
	if queue != "" && !status.CanSend() {
		return nil, broker.ErrQueueDisabled.With("the queue of %s is %s, so nothing was sent", req.To, status).WithHint("; %s says why", english.Command("queue show %s", queue))
	}
	e, err := c.dialogs.Begin(ctx, broker.Dialog{From: req.From, To: req.To, Contract: req.Contract, Lifetime: callLifetime})
	if err != nil {
		return nil, err
	}
	answer, err := c.ask(ctx, &e, &req, last)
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

// ask sends the request and waits for the answer. The request gets a sequence number above last.
func (c *Client) ask(ctx context.Context, e *broker.Endpoint, req *api.CallRequest, last int64) (*api.Message, error) {
	req.Message.IsCall = true
	if _, err := c.dialogs.SendOn(ctx, e.Handle, req.Message); err != nil {
		return nil, err
	}
	watch := callWatch{Client: c, service: req.To, handle: e.FarHandle, last: last}
	deadline := time.Now().Add(req.Wait)
	for interval := firstCallCheck; ; interval = min(2*interval, longestCallCheck) {
		failure := watch.failure
		wait := max(0, min(interval, time.Until(deadline)))
		if failure != nil { // the handler may have answered just before
			wait = 0
		}
		answers, err := c.Receive(ctx, api.ReceiveRequest{Path: e.Queue, Conversation: e.Handle, Wait: wait})
		switch {
		case err != nil:
			return nil, err
		case len(answers) > 0:
			return &answers[0], nil
		case failure != nil:
			return nil, failure
		case !time.Now().Before(deadline):
			return nil, broker.ErrCallTimeout.With("%s did not answer within %v; the request may still be handled", req.To, req.Wait)
		}
		watch.check(ctx)
	}
}

// callWatch follows the request of a call at its target.
type callWatch struct {
	*Client
	service, handle string // of the target
	last            int64  // the request has a higher sequence number
	left            bool   // it has left the queue
	failure         error  // why no answer will come
}

// check sets w.failure. If it cannot read the target, the call waits on.
func (w *callWatch) check(ctx context.Context) {
	queue, status, _, err := w.broker.ServiceStatus(ctx, w.service)
	if err != nil || queue == "" || w.left {
		return
	}
	far, err := w.broker.Endpoint(ctx, w.handle)
	switch arrived := err == nil; {
	case arrived && far.Waiting == 0:
		isRequest := func(m *broker.Message) bool { return m.Conversation == w.handle }
		err := w.broker.WalkDead(ctx, queue, model.DeadLetterWalk{From: w.last + 1, Wanted: isRequest, Most: 1}, func(m *broker.Message) bool {
			why := m.Dead.Description
			if !strings.Contains(why, m.Dead.LastError) {
				why += "; last error: " + m.Dead.LastError
			}
			w.failure = broker.ErrCallFailed.With("%s dead-lettered the request as message %d: %s: %s", w.service, m.SequenceNumber, m.Dead.Reason, why)
			return false
		})
		w.left = err == nil
	case !status.CanSend() && !(arrived && status.CanReceive()):
		w.failure = broker.ErrCallFailed.With("the queue of %s is now %s; the request may still be handled once it is enabled", w.service, status).
			WithHint("; %s says why", english.Command("queue show %s", queue))
	}
}

// endCall ends the caller's side. Failures are left to the dialog's lifetime.
func (c *Client) endCall(ctx context.Context, handle string, answer *api.Message) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleGrace)
	defer cancel()
	if answer != nil {
		_ = c.Complete(ctx, *answer)
	}
	// Without an answer the target is not told: after an EndDialog its handler's reply would fail, and count as a poison message.
	_ = c.dialogs.End(ctx, handle, model.Ending{Cleanup: answer == nil}, api.DefaultGroupWait)
}
