package admin

import (
	"context"

	"parley/api"
	"parley/broker"
)

// Events passes events to yield, oldest first, until it returns false. With q.Follow it continues until ctx ends.
// Resuming with q.After set to the last id misses and repeats nothing.
func (a *Admin) Events(ctx context.Context, q api.EventQuery, yield func(api.Event) bool) error {
	if err := mayRead(ctx, q.Queues...); err != nil {
		return err
	}
	p := principal(ctx)
	if !p.Unscoped() && len(q.Queues) == 0 && q.Last > 0 { // or events outside the scope would count towards q.Last
		var err error
		if q.Queues, err = a.QueueNames(ctx); err != nil {
			return err
		}
	}
	return a.broker.Events(ctx, q, func(e broker.Event) bool { return !p.InScope(e.Queue) || yield(api.Event{Event: e}) })
}

// EventCursor returns a value for api.EventQuery.After that selects the events from now on.
func (a *Admin) EventCursor(ctx context.Context) (string, error) {
	if err := mayList(ctx); err != nil {
		return "", err
	}
	return a.broker.EventCursor(ctx)
}

// RecordChange emits the event api_change with the actor of ctx, for a change that has no event of its own. queue may be empty.
func (a *Admin) RecordChange(ctx context.Context, queue, operation, path string) error {
	p := principal(ctx)
	makesChanges := p.Role.Allows(api.PermissionOperate) || p.Role.Allows(api.PermissionDeploy)
	if err := p.Check(api.PermissionOperate, queue); err != nil && (queue != "" || !makesChanges) {
		return err
	}
	return a.broker.RecordChange(ctx, queue, operation, path)
}
