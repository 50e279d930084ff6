package redisbroker

import (
	"context"

	"parley/broker"
	"parley/internal/model"
)

// Sessions implements model.Sessions.
func (b *Broker) Sessions(ctx context.Context, queue string) ([]model.SessionInfo, error) {
	return b.store.Sessions(ctx, queue)
}

// SessionState implements model.Sessions.
func (b *Broker) SessionState(ctx context.Context, queue, session string) (broker.GroupState, error) {
	return b.dialogs.SessionState(ctx, queue, session)
}

// SetSessionState implements model.Sessions.
func (b *Broker) SetSessionState(ctx context.Context, queue, session string, change broker.GroupState) error {
	return b.dialogs.SetSessionState(ctx, queue, session, change)
}

// SessionsWithState counts the sessions of a queue that have state. Unlike Sessions, it reads no messages.
func (b *Broker) SessionsWithState(ctx context.Context, queue string) (int64, error) {
	return b.dialogs.SessionsWithState(ctx, queue)
}
