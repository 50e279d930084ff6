package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// QueueNames returns the names of all queues, topics and subscriptions, sorted. It is much cheaper than Queues.
func (a *Admin) QueueNames(ctx context.Context) ([]string, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	names, err := a.broker.QueueNames(ctx)
	return slices.DeleteFunc(names, func(name string) bool { return !principal(ctx).InScope(name) }), err
}

// Queues returns all queues, topics and subscriptions with their counts and health. If some cannot be read, it returns the others and an error.
func (a *Admin) Queues(ctx context.Context) ([]api.Queue, error) {
	return a.QueuesAfter(ctx, "", math.MaxInt)
}

// QueuesAfter is Queues for the first most whose names follow after. It reads other queues only to explain one that is stopped or full.
func (a *Admin) QueuesAfter(ctx context.Context, after string, most int) ([]api.Queue, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	infos, failed := a.queueInfosAfter(ctx, after, most)
	if failed != nil && len(infos) == 0 {
		return nil, failed
	}
	related := infos
	if isPart := after != "" || len(infos) == most; isPart {
		related = a.relatedTo(ctx, infos)
	}
	queues, err := a.describeQueues(ctx, infos, related)
	return queues, cmp.Or(err, failed)
}

// relatedTo returns the queues that the description of those in infos depends on.
func (a *Admin) relatedTo(ctx context.Context, infos []broker.QueueInfo) (related []broker.QueueInfo) {
	for i := range infos {
		info := &infos[i]
		mayBeFull := info.MaxSize > 0 && info.QuotaBytes+int64(info.MaxMessageSize) > int64(info.MaxSize)
		if info.Status != broker.QueueActive || mayBeFull || len(info.Holds) > 0 {
			related, _ = a.queueInfos(ctx) // one that cannot be read must not hide these
			return related
		}
		if info.Topic != nil {
			related = append(related, a.boundedSubscriptions(ctx, info.Name)...)
		}
	}
	return related
}

func (a *Admin) queueInfos(ctx context.Context) ([]broker.QueueInfo, error) {
	return a.queueInfosAfter(ctx, "", math.MaxInt)
}

func (a *Admin) queueInfosAfter(ctx context.Context, after string, most int) ([]broker.QueueInfo, error) {
	var infos []broker.QueueInfo
	var unreadable []string
	var first error
	names, err := a.broker.QueueNames(ctx)
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name <= after || !principal(ctx).InScope(name) })
	for err == nil && len(names) > 0 && len(infos)+len(unreadable) < most { // again if one has just been deleted
		count := min(len(names), most-len(infos)-len(unreadable))
		err = a.broker.EachNamedQueue(ctx, names[:count], func(name string, q broker.QueueInfo, err error) bool {
			if err == nil {
				infos = append(infos, q)
			} else {
				first, unreadable = cmp.Or(first, err), append(unreadable, name)
			}
			return true
		})
		names = names[count:]
	}
	if err == nil && first != nil {
		err = fmt.Errorf("%d of %s cannot be read (%s): %w", len(unreadable), english.Plural(len(unreadable)+len(infos), "queue"), english.FirstFew(unreadable), first)
	}
	return infos, err
}

// Queue returns one queue in full.
func (a *Admin) Queue(ctx context.Context, name string) (api.Queue, error) {
	if err := mayRead(ctx, name); err != nil {
		return api.Queue{}, err
	}
	info, err := a.broker.Queue(ctx, name)
	if err != nil {
		return api.Queue{}, err
	}
	described, err := a.describeQueues(ctx, []broker.QueueInfo{info}, a.relatedTo(ctx, []broker.QueueInfo{info}))
	if err != nil {
		return api.Queue{}, err
	}
	q := described[0]
	q.CreatedTime, q.UpdatedTime = api.Time(info.Created), api.Time(info.Updated)
	if f := info.FinishedJobs; info.Jobs.On() {
		q.FinishedJobs = &api.FinishedJobs{Count: f.Count, Bytes: f.Bytes, Oldest: api.Time(f.Oldest), EvictedEarly: f.EvictedEarly}
	}
	if info.MaxSize > 0 {
		q.QuotaBytes = &info.QuotaBytes
	}
	if info.Subscription != nil && info.Subscription.DropFailures {
		q.FilterErrors = &info.FilterErrors
	}
	if info.DetectDuplicates {
		q.Dropped = &info.Duplicates
	}
	if info.Status == broker.QueueOff && q.Disabled != nil {
		q.Disabled.IfEnabled, err = a.poisonForecast(ctx, &info)
	}
	return q, err
}

// SetQueueStatus enables or disables a queue. Enabling also resets its poison counters. A status that rejects sends needs the role manage.
func (a *Admin) SetQueueStatus(ctx context.Context, name string, status broker.QueueStatus) (api.QueueStatus, error) {
	may := mayOperate
	if status == broker.QueueDisabled || status == broker.QueueSendDisabled {
		may = mayManage
	}
	if err := may(ctx, name); err != nil {
		return api.QueueStatus{}, err
	}
	if !slices.Contains([]broker.QueueStatus{broker.QueueActive, broker.QueueDisabled, broker.QueueSendDisabled, broker.QueueReceiveDisabled}, status) {
		return api.QueueStatus{}, broker.ErrInvalid.With("status must be %s, %s, %s or %s, got %q", broker.QueueActive, broker.QueueDisabled, broker.QueueSendDisabled, broker.QueueReceiveDisabled, status)
	}
	return api.QueueStatus{Name: name, Status: string(status)}, a.broker.SetStatus(ctx, name, status)
}

// PlanDeleteQueue counts what deleting a queue would remove. Unless forced, it returns broker.ErrQueueInUse for a queue that has readers.
func (a *Admin) PlanDeleteQueue(ctx context.Context, req api.DeleteQueueRequest) (api.DeleteQueuePlan, error) {
	if err := mayManage(ctx, req.Name); err != nil {
		return api.DeleteQueuePlan{}, err
	}
	plan := api.DeleteQueuePlan{Name: req.Name, Force: req.Force, Last: model.AnyNumber}
	q, err := a.broker.Queue(ctx, req.Name)
	if plan.Missing = errors.Is(err, broker.ErrUnknownEntity); plan.Missing {
		return plan, nil
	}
	if err == nil && a.broker.TemplatePlugins().Has(q.Name) {
		err = broker.ErrQueueInUse.With("queue %q belongs to a template's plugin; run %s", q.Name, english.Command("plugin delete %s", q.Name))
	}
	if err == nil && !req.Force {
		err = a.checkUnused(ctx, &q, "pass --force")
	}
	if plan.Messages = q.Counts.Total; err != nil || req.IncludeNewMessages {
		return plan, err
	}
	counted, err := a.broker.PlanPurge(ctx, req.Name)
	plan.Last, plan.Numbering = counted.Last, counted.Numbering
	return plan, err
}

// DeleteQueue executes plan. Running hosts do not recreate the queue.
func (a *Admin) DeleteQueue(ctx context.Context, plan api.DeleteQueuePlan) (api.QueueStatus, error) {
	if err := mayManage(ctx, plan.Name); err != nil {
		return api.QueueStatus{}, err
	}
	deleted := api.QueueStatus{Name: plan.Name, Status: "deleted"}
	if plan.Missing {
		if _, err := a.broker.Queue(ctx, plan.Name); err == nil {
			return api.QueueStatus{}, broker.ErrQueueInUse.With("queue %q was created after its deletion was planned: plan it again", plan.Name)
		}
		return deleted, a.broker.DeleteQueue(ctx, plan.Name)
	}
	return deleted, a.broker.DeletePlanned(ctx, broker.PurgePlan{Path: plan.Name, Messages: plan.Messages, Last: plan.Last, Numbering: plan.Numbering}, plan.Force)
}

// checkUnused rejects a queue that a live host serves, or whose messages a receiver holds. override says how to delete it anyway.
func (a *Admin) checkUnused(ctx context.Context, q *broker.QueueInfo, override string) error {
	hosts, err := a.broker.ListHosts(ctx)
	if err != nil {
		return err
	}
	for _, h := range hosts {
		for _, m := range h.Monitors {
			if broker.ParsePath(m.Queue).Entity == q.Name {
				return broker.ErrQueueInUse.With("host %s serves queue %q; first remove plugin %q from its config file and reload the host (SIGHUP), or stop the host", h.Name, m.Queue, m.Plugin).
					WithHint(", or %s", override)
			}
		}
	}
	if q.Counts.Locked > 0 {
		return broker.ErrQueueInUse.With("receivers hold %s of queue %q; wait for them", english.Plural(q.Counts.Locked, "message"), q.Name).WithHint(", or %s", override)
	}
	return nil
}

// boundedSubscriptions returns those of a topic that could block it, as far as they can be read.
func (a *Admin) boundedSubscriptions(ctx context.Context, topic string) (infos []broker.QueueInfo) {
	defined, _ := a.broker.Defined(ctx)
	for i := range defined.Queues {
		q := &defined.Queues[i]
		if of, _, isSubscription := broker.SplitSubscription(q.Name); isSubscription && of == topic && q.MaxSize > 0 && principal(ctx).InScope(q.Name) {
			if info, err := a.broker.Queue(ctx, q.Name); err == nil {
				infos = append(infos, info)
			}
		}
	}
	return infos
}
