package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

// Schedules returns the schedules that config files define, sorted by name. SchedulePage also has those that were set at run time.
func (a *Admin) Schedules(ctx context.Context) ([]api.Schedule, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	infos, err := a.broker.Schedules(ctx)
	schedules := convert.All(infos, convert.Schedule)
	return slices.DeleteFunc(schedules, func(s api.Schedule) bool { return !principal(ctx).InScope(s.Queue) }), err
}

const defaultSchedulePage, maxSchedulePage = 100, 1000

// SchedulePage returns one page of the schedules of both kinds, and the After of the next page, or "" on the last.
func (a *Admin) SchedulePage(ctx context.Context, req api.SchedulesRequest) (page []api.Schedule, next string, err error) {
	if err := mayReadOrList(ctx, req.Queue); err != nil {
		return nil, "", err
	}
	if req.Limit > maxSchedulePage {
		return nil, "", broker.ErrInvalid.With("a page has at most %d schedules, not %d", maxSchedulePage, req.Limit)
	}
	var include func(queue string) bool
	if req.Queue != "" {
		queues, err := a.broker.QueueNames(ctx)
		if err == nil && !slices.Contains(queues, req.Queue) {
			err = a.notFound(broker.Ref{Kind: broker.KindQueue, Name: req.Queue}, queues)
		}
		if err != nil {
			return nil, "", err
		}
		include = func(queue string) bool { return queue == req.Queue }
	} else if p := principal(ctx); !p.Unscoped() {
		include = p.InScope
	}
	infos, next, err := a.broker.SchedulePage(ctx, req.After, cmp.Or(req.Limit, defaultSchedulePage), include)
	return convert.All(infos, convert.Schedule), next, err
}

// Schedule returns one schedule. One that does not exist is outside every scope.
func (a *Admin) Schedule(ctx context.Context, name string) (api.Schedule, error) {
	if err := mayList(ctx); err != nil {
		return api.Schedule{}, err
	}
	info, err := a.broker.Schedule(ctx, name)
	if err == nil || errors.Is(err, broker.ErrUnknownEntity) {
		err = cmp.Or(scheduleGuard(ctx, name)(info.Queue), err)
	}
	if err != nil {
		return api.Schedule{}, err
	}
	return convert.Schedule(&info), nil
}

// scheduleGuard checks the queue of a schedule, or "" for none, against the scope. Its error does not name the queue.
func scheduleGuard(ctx context.Context, name string) func(queue string) error {
	return func(queue string) error {
		if p := principal(ctx); !p.InScope(queue) {
			return broker.ErrForbidden.With("no schedule in the scope of token %q is named %q", p.Name, name)
		}
		return nil
	}
}

// SetSchedule creates or replaces a run-time schedule. It is idempotent: the next run stays as long as the cron spec and time zone do. The
// scope must cover the old queue, the new one, and everything that this forwards to. The name of a config file's schedule gets
// broker.ErrScheduleOwner.
func (a *Admin) SetSchedule(ctx context.Context, s broker.RuntimeSchedule) (result api.Schedule, created bool, err error) {
	if err := a.AuthorizeEnqueue(ctx, principal(ctx), api.PermissionManage, s.Queue); err != nil {
		return result, false, err
	}
	created, err = a.broker.SetSchedule(ctx, s, func(queue string) error {
		if p := principal(ctx); !p.InScope(queue) {
			return broker.ErrForbidden.With("a schedule outside the scope of token %q is named %q: use another name", p.Name, s.Name)
		}
		return nil
	})
	if err != nil {
		return result, false, err
	}
	result, err = a.Schedule(ctx, s.Name)
	return result, created, err
}

// DeleteSchedule removes a run-time schedule. One from a config file gets broker.ErrScheduleOwner; RemoveDefinition removes those.
func (a *Admin) DeleteSchedule(ctx context.Context, name string) (api.DefinitionRemoved, error) {
	if err := principal(ctx).CheckRole(api.PermissionManage); err != nil {
		return api.DefinitionRemoved{}, err
	}
	guard := scheduleGuard(ctx, name)
	err := a.broker.DeleteSchedule(ctx, name, guard)
	if errors.Is(err, broker.ErrUnknownEntity) {
		err = cmp.Or(guard(""), err)
	}
	if err != nil {
		return api.DefinitionRemoved{}, err
	}
	return api.DefinitionRemoved{Kind: string(broker.KindSchedule), Name: name, Status: "deleted"}, nil
}

// PauseSchedule pauses a schedule, or resumes it from its next run. An apply does not resume it.
func (a *Admin) PauseSchedule(ctx context.Context, name string, paused bool) (api.DefinitionRemoved, error) {
	if err := a.AuthorizeSchedule(ctx, principal(ctx), api.PermissionOperate, name, !paused); err != nil {
		return api.DefinitionRemoved{}, err
	}
	result := api.DefinitionRemoved{Kind: string(broker.KindSchedule), Name: name, Status: "active"}
	if paused {
		result.Status = "paused"
	}
	return result, a.broker.PauseSchedule(ctx, name, paused)
}

// RunSchedule sends one run of a schedule now, even if it is paused. Its next run stays. The scope must cover its queue, and everything that
// this forwards to.
func (a *Admin) RunSchedule(ctx context.Context, name string) (api.ScheduleRun, error) {
	if err := principal(ctx).CheckRole(api.PermissionOperate); err != nil {
		return api.ScheduleRun{}, err
	}
	s, err := a.Schedule(ctx, name)
	if err == nil {
		err = a.AuthorizeEnqueue(ctx, principal(ctx), api.PermissionOperate, s.Queue)
	}
	if err != nil {
		return api.ScheduleRun{}, err
	}
	planned, err := a.broker.RunSchedule(ctx, s.Info)
	if err != nil {
		return api.ScheduleRun{}, err
	}
	return api.ScheduleRun{Name: s.Name, Queue: s.Queue, MessageID: fmt.Sprintf("%s@%d", s.Name, planned.UnixMilli())}, nil
}
