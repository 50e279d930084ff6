package admin

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/api"
	"parley/internal/diagnose/activity"
)

// QueueWaits returns how long the messages of a queue have waited in the last span of time: at most a day, and 0 for 15 minutes. It covers those of the given
// plugins, and those that hosts have delivered under lock tokens.
func (a *Admin) QueueWaits(ctx context.Context, queue string, plugins []string, span time.Duration) (api.QueueWaits, error) {
	if err := mayRead(ctx, queue); err != nil {
		return api.QueueWaits{}, err
	}
	r, err := resolutionFor(cmp.Or(span, 15*time.Minute))
	if err != nil {
		return api.QueueWaits{}, err
	}
	plugins = sortedSet(append(slices.Clone(plugins), queue)) // a template's plugin has its queue's name
	return activity.ReadWaits(ctx, a.broker.Activity(), queue, plugins, r)
}
