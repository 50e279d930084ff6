package authorized

import (
	"context"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model/caller"
)

// PeekEach passes messages to yield without locking them, until it returns false.
func (l *Layer) PeekEach(ctx context.Context, req api.PeekRequest, yield func(api.Message) bool) (api.Skipped, error) {
	if err := check(ctx, api.PermissionPeek, req.Path); err != nil {
		return api.Skipped{}, err
	}
	return l.client.PeekEach(ctx, req, yield)
}

// Message returns one message without locking it.
func (l *Layer) Message(ctx context.Context, path string, sequenceNumber int64) (api.Message, error) {
	if err := check(ctx, api.PermissionPeek, path); err != nil {
		return api.Message{}, err
	}
	return l.client.Message(ctx, path, sequenceNumber)
}

// Receive locks messages and returns them.
func (l *Layer) Receive(ctx context.Context, req api.ReceiveRequest) ([]api.Message, error) {
	if err := check(ctx, api.PermissionListen, req.Path); err != nil {
		return nil, err
	}
	if req.Lock != 0 {
		return nil, broker.ErrInvalid.With("a receiver cannot choose the duration of its lock: set the queue's lock_duration")
	}
	return l.client.Receive(ctx, req)
}

// AuthorizeSettlement checks that the caller may settle messages of path with the action.
func (l *Layer) AuthorizeSettlement(ctx context.Context, path string, action api.Action) error {
	if action == api.ActionDeadLetter {
		return l.AuthorizeDeadLetter(ctx, caller.Principal(ctx), api.PermissionListen, path)
	}
	return check(ctx, api.PermissionListen, path)
}

// Settle ends a delivery.
func (l *Layer) Settle(ctx context.Context, req api.SettleRequest) (api.Settled, error) {
	if err := l.AuthorizeSettlement(ctx, req.Path, req.Action); err != nil {
		return api.Settled{}, err
	}
	return l.client.Settle(ctx, req)
}

// SettleMany ends deliveries of one path, and returns a result and an error for each. If the caller may not make one of the settlements,
// it makes none.
func (l *Layer) SettleMany(ctx context.Context, requests []api.SettleRequest) ([]api.Settled, []error) {
	for i := range requests {
		if err := l.AuthorizeSettlement(ctx, requests[i].Path, requests[i].Action); err != nil {
			return make([]api.Settled, len(requests)), slices.Repeat([]error{err}, len(requests))
		}
	}
	return l.client.SettleMany(ctx, requests)
}

// Renew extends a lock.
func (l *Layer) Renew(ctx context.Context, path, lockToken string) (api.Settled, error) {
	if err := check(ctx, api.PermissionListen, path); err != nil {
		return api.Settled{}, err
	}
	return l.client.Renew(ctx, path, lockToken)
}

// RenewWithProgress extends the lock of a job, and stores its progress.
func (l *Layer) RenewWithProgress(ctx context.Context, queue, lockToken string, progress []byte) (api.Settled, error) {
	if err := check(ctx, api.PermissionListen, queue); err != nil {
		return api.Settled{}, err
	}
	return l.client.RenewWithProgress(ctx, queue, lockToken, progress)
}

// AppendJobOutput adds a chunk to the output of a locked job.
func (l *Layer) AppendJobOutput(ctx context.Context, queue, lockToken string, next broker.JobAppend) (truncated bool, err error) {
	if err := check(ctx, api.PermissionListen, queue); err != nil {
		return false, err
	}
	return l.client.AppendJobOutput(ctx, queue, lockToken, next)
}
