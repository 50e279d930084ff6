package admin

import (
	"context"

	"parley/api"
	"parley/broker"
)

// Events passes events to yield, oldest first, until it returns false. With q.Follow it continues until ctx ends.
// Resuming with q.After set to the last id misses and repeats nothing.
func (a *Admin) Events(ctx context.Context, q api.EventQuery, yield func(api.Event) bool) error {
	return a.broker.Events(ctx, q, func(e broker.Event) bool { return yield(api.Event{Event: e}) })
}

// EventCursor returns a value for api.EventQuery.After that selects the events from now on.
func (a *Admin) EventCursor(ctx context.Context) (string, error) { return a.broker.EventCursor(ctx) }

// RecordChange emits the event api_change with the actor of ctx, for a change that has no event of its own. queue may be empty.
func (a *Admin) RecordChange(ctx context.Context, queue, operation, path string) error {
	return a.broker.RecordChange(ctx, queue, operation, path)
}
