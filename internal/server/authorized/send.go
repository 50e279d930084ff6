package authorized

import (
	"cmp"
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model/caller"
)

// SendWith stores messages in order, all or none. With the role send, they and their jobs belong to the caller.
func (l *Layer) SendWith(ctx context.Context, queue string, opt api.SendOptions, messages ...api.Outgoing) (api.Sent, error) {
	p := caller.Principal(ctx)
	if err := l.AuthorizeEnqueue(ctx, p, api.PermissionSend, queue); err != nil {
		return api.Sent{}, err
	}
	opt.JobOwner = p.JobOwner()
	return l.client.SendWith(ctx, queue, opt, messages...)
}

// StartJobWith starts a job. With the role send, it belongs to the caller.
func (l *Layer) StartJobWith(ctx context.Context, queue string, opt api.SendOptions, m api.Outgoing) (api.Job, error) {
	if err := check(ctx, api.PermissionSend, queue); err != nil {
		return api.Job{}, err
	}
	opt.JobOwner = caller.Principal(ctx).JobOwner()
	return l.client.StartJobWith(ctx, queue, opt, caller.Traced(ctx, m))
}

// SignalJob sends a signal in the caller's trace, unless it has its own.
func (l *Layer) SignalJob(ctx context.Context, ref api.JobRef, signal api.Signal) (api.Job, error) {
	signal.Traceparent = cmp.Or(signal.Traceparent, caller.TraceOf(ctx).Parent)
	return l.Admin.SignalJob(ctx, ref, signal)
}

// maySendWithoutOwner rejects a send that could change the job of another sender.
func (l *Layer) maySendWithoutOwner(ctx context.Context, queue string) error {
	p := caller.Principal(ctx)
	if err := l.AuthorizeEnqueue(ctx, p, api.PermissionSend, queue); err != nil || p.JobOwner() == "" {
		return err
	}
	if q, err := inclient.Store(l.client).QueueSettings(ctx, queue); err != nil || !q.Jobs.On() {
		return err
	}
	return broker.ErrForbidden.With("with the role send, start a job on %s with parley job start, which makes it the token's own", queue)
}

// SendCopies sends one message req.Count times.
func (l *Layer) SendCopies(ctx context.Context, req api.SendCopiesRequest) (api.Receipt, error) {
	if err := l.maySendWithoutOwner(ctx, req.Queue); err != nil {
		return api.Receipt{}, err
	}
	req.Message = caller.Traced(ctx, req.Message)
	return l.client.SendCopies(ctx, req)
}

// CheckNDJSON counts the lines that SendNDJSON would send, or reports the first bad one.
func (l *Layer) CheckNDJSON(ctx context.Context, req api.NDJSONRequest) (int, error) {
	if err := l.maySendWithoutOwner(ctx, req.Queue); err != nil {
		return 0, err
	}
	return l.client.CheckNDJSON(ctx, req)
}

// SendNDJSON sends a message for each line.
func (l *Layer) SendNDJSON(ctx context.Context, req api.NDJSONRequest) (api.BatchReceipt, error) {
	if err := l.maySendWithoutOwner(ctx, req.Queue); err != nil {
		return api.BatchReceipt{}, err
	}
	return l.client.SendNDJSON(ctx, req)
}

// CancelScheduled deletes scheduled messages, all or none. The role send may cancel those that it sent. idempotencyKey may be empty.
func (l *Layer) CancelScheduled(ctx context.Context, queue string, sequenceNumbers []int64, idempotencyKey string) ([]api.MessageRemoved, error) {
	need, owner := api.PermissionManage, caller.Principal(ctx).JobOwner()
	if owner != "" {
		need = api.PermissionSend
	}
	if err := check(ctx, need, queue); err != nil {
		return nil, err
	}
	return l.client.CancelScheduledWith(ctx, queue, api.CancelOptions{Owner: owner, IdempotencyKey: idempotencyKey}, sequenceNumbers...)
}
