package admin

import (
	"context"
	"errors"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// PreviewApply returns the changes that applying defs would make.
func (a *Admin) PreviewApply(ctx context.Context, defs broker.Definitions) ([]api.Change, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return nil, err
	}
	return changesResult(a.broker.Apply(ctx, defs, true))
}

// PlanApply lists what applying defs would remove, which is nothing unless defs.Origin.Prune is set. It rejects the removal of a queue
// that has readers. A queue that gets a message after the plan is made is not removed.
func (a *Admin) PlanApply(ctx context.Context, defs broker.Definitions) (api.ApplyPlan, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return api.ApplyPlan{}, err
	}
	plan := api.ApplyPlan{Definitions: defs, Removals: []api.Removal{}}
	if !defs.Origin.Prune {
		return plan, nil
	}
	changes, err := a.broker.Apply(ctx, defs, true)
	if err != nil {
		return api.ApplyPlan{}, err
	}
	purges := map[string]broker.PurgePlan{}
	for _, change := range changes {
		if change.Action != model.ActionRemove {
			continue
		}
		removal := api.Removal{Kind: change.Kind, Name: change.Name}
		_, removal.Affects, _ = strings.Cut(change.Detail, "affects ")
		if broker.EntityKind(change.Kind) == broker.KindQueue {
			if removal.Messages, purges[change.Name], err = a.planPrune(ctx, change.Name); err != nil {
				return api.ApplyPlan{}, err
			}
		}
		plan.Removals = append(plan.Removals, removal)
	}
	plan.Definitions.Origin.Purge = purges
	return plan, nil
}

func (a *Admin) planPrune(ctx context.Context, queue string) (messages int64, purge broker.PurgePlan, err error) {
	q, err := a.broker.Queue(ctx, queue)
	if err == nil {
		err = a.checkUnused(ctx, &q, "use parley queue delete --force")
	}
	if err == nil {
		purge, err = a.broker.PlanPurge(ctx, queue)
	}
	return q.Counts.Total, purge, err
}

// Apply executes plan: it creates, updates and removes entities, and returns the changes.
func (a *Admin) Apply(ctx context.Context, plan api.ApplyPlan) ([]api.Change, error) {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return nil, err
	}
	return changesResult(a.broker.Apply(ctx, plan.Definitions, false))
}

// CreateQueue creates a plain queue with default settings. An existing queue is left as it is.
func (a *Admin) CreateQueue(ctx context.Context, name string) error {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return err
	}
	if _, err := a.broker.Queue(ctx, name); !errors.Is(err, broker.ErrUnknownEntity) {
		return err
	}
	// Relayed, because a host that shares this connection must go on restoring its own definitions.
	defs := broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue(name, false)}, Origin: broker.Origin{Relayed: true}}
	_, err := a.broker.Apply(ctx, defs, false)
	return err
}

func changesResult(changes []model.Change, err error) ([]api.Change, error) {
	return convert.All(changes, func(c *model.Change) api.Change { return api.Change(*c) }), err
}
