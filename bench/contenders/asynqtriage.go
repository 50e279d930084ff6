package contenders

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"

	"parley/bench/measure"
)

// asynqTriage is an asynq server with a native handler that sorts webhooks.
type asynqTriage struct {
	*asynqDrain
	hooks        []received
	sorted, dead int
}

func asynqTriageWorkload(messages, concurrency int) measure.Workload {
	return measure.Workload{
		Name: AsynqTriage, Kind: measure.Rate, Count: share(messages, asynqLargeShare),
		Does: fmt.Sprintf("asynq, concurrency %d, the same webhooks, native handler: json.Unmarshal into the same struct, json.Marshal of the same answer, "+
			"Enqueue on a second queue (not atomic); one without a repository is archived (SkipRetry)", concurrency),
		Open: func(ctx context.Context, addr string) (measure.Side, error) {
			hooks, err := loadWebhooks(ctx)
			if err != nil {
				return nil, err
			}
			return &asynqTriage{asynqDrain: newAsynqDrain(addr, concurrency), hooks: hooks}, nil
		},
	}
}

// Prepare enqueues the webhooks in turn while no server runs.
func (a *asynqTriage) Prepare(ctx context.Context, n int) (err error) {
	a.want, a.count = n, measure.NewCount(n)
	if a.sorted, a.dead, err = countSorted(a.hooks, n); err != nil {
		return err
	}
	var taken atomic.Int64
	return enqueueMany(ctx, a.client, n, func() *asynq.Task {
		hook := a.hooks[int(taken.Add(1)-1)%len(a.hooks)]
		return asynq.NewTaskWithHeaders(triageType, hook.body, map[string]string{triageEvent: hook.event})
	})
}

// Run starts the server, and ends with the last return of the handler.
func (a *asynqTriage) Run(ctx context.Context) error { return a.serve(ctx, a.handle) }

// handle enqueues what it makes of a webhook, and has asynq archive one without a repository.
func (a *asynqTriage) handle(ctx context.Context, task *asynq.Task) error {
	body, err := received{event: task.Headers()[triageEvent], body: task.Payload()}.triage()
	if errors.Is(err, errNoRepository) {
		a.count.Add(1)
		return fmt.Errorf("%w: %w", err, asynq.SkipRetry)
	}
	if err != nil {
		return err
	}
	if _, err := a.client.EnqueueContext(ctx, asynq.NewTask(task.Type(), body), asynq.Queue(asynqTarget)); err != nil {
		return err
	}
	a.count.Add(1)
	return nil
}

// Verify waits for the last tasks, and fails unless each was sorted or archived, once.
func (a *asynqTriage) Verify(ctx context.Context) error {
	if err := measure.Until(ctx, 10*time.Millisecond, func() error { return a.settledWith(a.dead) }); err != nil {
		return err
	}
	return errors.Join(a.count.Check(), checkPending(a.inspector, asynqTarget, a.sorted))
}
