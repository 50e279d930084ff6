package admin

import (
	"context"
	"fmt"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// PlanPurge counts the messages that a purge would delete now.
func (a *Admin) PlanPurge(ctx context.Context, req api.PurgeRequest) (api.PurgePlan, error) {
	if err := mayManage(ctx, req.Path); err != nil {
		return api.PurgePlan{}, err
	}
	matcher, err := purgeMatcher(req.Path, req.Filter)
	if err != nil {
		return api.PurgePlan{}, err
	}
	counted, err := a.broker.PlanPurge(ctx, req.Path)
	plan := api.PurgePlan{Path: counted.Path, Messages: counted.Messages, Last: counted.Last, Numbering: counted.Numbering, Filter: req.Filter}
	plan.Warning = purgeWarning(&counted)
	if err != nil || req.Filter.IsZero() || plan.Messages == 0 {
		return plan, err
	}
	plan.Messages = 0
	wanted, err := a.selector(ctx, req.Path, matcher)
	if err != nil {
		return plan, err
	}
	err = a.broker.WalkDead(ctx, req.Path, model.DeadLetterWalk{Last: plan.Last, Wanted: wanted}, func(*broker.Message) bool {
		plan.Messages++
		return true
	})
	plan.Skipped, plan.Partial = matcher.Skipped, matcher.Partial
	return plan, err
}

// purgeWarning says what a service will not do after a purge, or is "".
func purgeWarning(plan *broker.PurgePlan) string {
	var costs []string
	if plan.Errors > 0 {
		costs = append(costs, english.Plural(plan.Errors, "Error message")+", and ends those conversations with what they retain, so its service will not compensate them")
	}
	if plan.Timers > 0 {
		costs = append(costs, english.Plural(plan.Timers, "fired timer")+", so its service will not act on those timeouts")
	}
	if len(costs) == 0 {
		return ""
	}
	return "a purge of " + plan.Path + " deletes at least " + strings.Join(costs, "; and ") + "; to avoid that, let its handler receive them"
}

// Purge executes plan in short steps. After an error the result says how many messages were deleted.
func (a *Admin) Purge(ctx context.Context, plan api.PurgePlan) (api.Purged, error) {
	if err := mayManage(ctx, plan.Path); err != nil {
		return api.Purged{}, err
	}
	result := api.Purged{Queue: broker.ParsePath(plan.Path).Entity, Path: plan.Path, Warning: plan.Warning}
	matcher, err := purgeMatcher(plan.Path, plan.Filter)
	if err != nil {
		return result, err
	}
	wanted, err := a.selector(ctx, plan.Path, matcher)
	if err != nil {
		return result, err
	}
	noun := "message"
	switch {
	case plan.Filter.IsZero():
		result.Purged, err = a.broker.PurgePlanned(ctx, broker.PurgePlan{Path: plan.Path, Messages: plan.Messages, Last: plan.Last, Numbering: plan.Numbering})
	case plan.Messages > 0:
		noun = "dead letter"
		result.Purged, err = a.broker.Discard(ctx, plan.Path, model.DeadLetterWalk{Last: plan.Last, Numbering: plan.Numbering, Wanted: wanted}, plan.Messages)
	}
	if err != nil {
		return result, fmt.Errorf("%d of %s were deleted: %w", result.Purged, english.Plural(plan.Messages, noun), err)
	}
	left, err := a.broker.PlanPurge(ctx, plan.Path)
	result.Cancelling = left.Cancelling
	if err != nil || broker.ParsePath(plan.Path).Sub != broker.SubNone {
		return result, err
	}
	queue, err := a.broker.Queue(ctx, result.Queue)
	if err != nil {
		return result, err
	}
	result.Deferred = queue.Counts.Deferred
	if result.SessionsWithState, err = a.broker.SessionsWithState(ctx, result.Queue); err != nil {
		return result, fmt.Errorf("%s were deleted, but the sessions that keep state could not be counted: %w", english.Plural(result.Purged, noun), err)
	}
	return result, nil
}

func purgeMatcher(path string, f api.DeadLetterFilter) (*api.Matcher, error) {
	if !f.IsZero() && !convert.IsDeadLetterPath(path) {
		return nil, broker.ErrInvalid.With("only dead letters can be purged by a filter: use the path %s, or no filter", convert.DeadLetterPath(path))
	}
	return f.Compile()
}
