package workflow

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// TaskBroker is what a Dispatcher needs of *redisbroker.Broker.
type TaskBroker interface {
	journal.Store
	// Namespace is part of the seed of idempotency keys.
	Namespace() string
	// QueueClock dates the start of a journal, and a predicted round.
	QueueClock(ctx context.Context, queue string) (time.Time, error)
	// QueueSettings has the limit and backoff of attempts.
	QueueSettings(ctx context.Context, queue string) (broker.QueueSettings, error)
	// ReceiveWorkflows locks jobs.
	ReceiveWorkflows(ctx context.Context, queue, process string, most int, wait time.Duration) ([]model.Delivery, error)
	// Locked finds a token's message, with the head of its journal.
	Locked(ctx context.Context, path string, tokens []string) ([]model.Delivery, error)
	// CheckEffect rejects what a commit would.
	CheckEffect(ctx context.Context, unit *model.Unit, e *model.Effect) error
	// Checkpoint applies effects, and keeps the lock.
	Checkpoint(ctx context.Context, queue string, d model.Delivery, effects []model.Effect, output string, predicted bool) error
	// ReportJobs appends output.
	ReportJobs(ctx context.Context, queue string, reports []model.JobReport) ([]error, error)
	// ListJobs is as in model.Jobs.
	ListJobs(ctx context.Context, queue string, status broker.JobStatus, cursor string, limit int) (model.JobPage, error)
}

// Dispatcher hands workflows to workers, and applies their replies. It keeps only caches, so any host can take any reply.
type Dispatcher struct {
	Engine Engine
	Broker TaskBroker
	// Received and Settle begin and end an attempt, as for any lock token.
	Received func(ctx context.Context, queue string, d model.Delivery) (_ context.Context, traceparent string)
	Settle   func(ctx context.Context, queue string, all []model.TokenSettlement) ([]model.SettleResult, error)
	// Observe may add trace context to a round, and returns the function to call once it is stored. It may be nil.
	Observe func(queue string, d model.Delivery, round *Round) (stored func())

	mu          sync.Mutex        // guards predictions
	predictions cache[prediction] // by lock token
}

const (
	concurrentTasks = 8                // bounds the Redis connections that one poll takes
	storeTimeout    = 10 * time.Second // for what must finish even if the worker has gone
)

// Receive locks up to most jobs that need their worker. It also returns the broker's time. process is as in model.ReceiveOptions.
func (p *Dispatcher) Receive(ctx context.Context, queue, process string, most, parallel int, wait time.Duration) ([]Task, time.Time, error) {
	for deadline := time.Now().Add(wait); ; {
		settings, err := p.Broker.QueueSettings(ctx, queue)
		if err != nil {
			return nil, time.Time{}, err
		}
		deliveries, err := p.Broker.ReceiveWorkflows(ctx, queue, process, most, max(0, time.Until(deadline)))
		if len(deliveries) == 0 {
			return nil, time.Time{}, err
		}
		if tasks, now, err := p.beginAll(ctx, &settings, deliveries, parallel); len(tasks) > 0 {
			return tasks, now, nil
		} else if err != nil || time.Now().After(deadline) {
			return nil, now, err
		}
	}
}

// beginAll releases the deliveries that fail, and leaves out those that need no worker.
func (p *Dispatcher) beginAll(ctx context.Context, queue *broker.QueueSettings, all []model.Delivery, parallel int) ([]Task, time.Time, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	now, clockErr := p.Broker.QueueClock(ctx, queue.Name)
	tasks, errs := make([]Task, len(all)), make([]error, len(all))
	var running sync.WaitGroup
	for first := range min(concurrentTasks, len(all)) {
		running.Go(func() {
			for i := first; i < len(all); i += concurrentTasks {
				if errs[i] = clockErr; clockErr == nil {
					tasks[i], errs[i] = p.begin(ctx, queue, all[i], now, parallel)
				}
				if errs[i] != nil {
					p.Release(ctx, queue.Name, all[i].Token)
				}
				if errors.Is(errs[i], broker.ErrJobCancelled) {
					errs[i] = nil
				}
			}
		})
	}
	running.Wait()
	return slices.DeleteFunc(tasks, func(t Task) bool { return t.LockToken == "" }), now, cmp.Or(errs...)
}

func (p *Dispatcher) begin(ctx context.Context, queue *broker.QueueSettings, d model.Delivery, now time.Time, parallel int) (Task, error) {
	_, traceparent := p.Received(ctx, queue.Name, d)
	lease := p.lease(queue, d)
	lease.Now = now
	round, err := p.Engine.Task(ctx, lease, parallel)
	if err == nil {
		err = p.apply(ctx, queue.Name, d, &round, false)
	}
	task := round.Task
	if err != nil || task.Done {
		return Task{}, err
	}
	task.LockToken, task.LockedUntil, task.Traceparent = d.Token, api.Time(d.LockedUntil), traceparent
	task.Properties = maps.Clone(d.Unit.Messages[0].Properties)
	maps.DeleteFunc(task.Properties, func(name, _ string) bool { return !broker.TraceProperty(name) })
	return task, nil
}

func (p *Dispatcher) lease(queue *broker.QueueSettings, d model.Delivery) Lease {
	return Lease{
		Namespace: p.Broker.Namespace(), Queue: queue.Name, Settings: queue, Unit: d.Unit, Age: time.Since(d.ReceivedAt),
		Check: func(ctx context.Context, e *model.Effect) error { return p.Broker.CheckEffect(ctx, d.Unit, e) },
	}
}

// Release returns a task that no worker has seen. If that fails, its lock expires.
func (p *Dispatcher) Release(ctx context.Context, queue, token string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	_, _ = p.Settle(ctx, queue, []model.TokenSettlement{{Token: token, Settlement: model.Settlement{Verdict: model.VerdictRelease}}})
}

// Reply takes a worker's reply, and returns its next task. authorize checks each queue that the reply reaches.
func (p *Dispatcher) Reply(ctx context.Context, queue, token string, reply *TaskReply, authorize func(queue string) error) (Task, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeTimeout)
	defer cancel()
	settings, err := p.Broker.QueueSettings(ctx, queue)
	if err != nil {
		return Task{}, err
	}
	complete := func(d model.Delivery) (Round, error) {
		lease := p.lease(&settings, d)
		lease.Authorize = authorize
		return p.Engine.Complete(ctx, lease, reply)
	}
	if d, ok := p.predict(ctx, queue, token, reply); ok {
		round, err := complete(d)
		if isOnlyCheckpoint := err == nil && round.Checkpoint != nil && round.Settlement == nil; isOnlyCheckpoint {
			if err := p.apply(ctx, queue, d, &round, true); !errors.Is(err, broker.ErrJobStatus) {
				return round.Task, err
			}
		}
	}
	held, err := p.Broker.Locked(ctx, queue, []string{token})
	if len(held) == 0 {
		return Task{}, cmp.Or[error](err, broker.ErrLockLost.With("the task with the lock token %.100q has ended, or its lock has expired", token))
	}
	round, err := complete(held[0])
	if err == nil {
		err = p.apply(ctx, queue, held[0], &round, false)
	}
	return round.Task, err
}

func (p *Dispatcher) apply(ctx context.Context, queue string, d model.Delivery, round *Round, predicted bool) error {
	if round.Seal != nil {
		if _, err := p.Broker.ReportJobs(ctx, queue, []model.JobReport{{Token: d.Token, Output: round.Seal}}); err != nil {
			return err
		}
	}
	stored := func() {}
	if p.Observe != nil && round.Report != nil {
		stored = sync.OnceFunc(p.Observe(queue, d, round))
	}
	if round.Checkpoint != nil {
		if err := p.Broker.Checkpoint(ctx, queue, d, round.Checkpoint, round.Output, predicted); err != nil {
			return err
		}
		stored()
	}
	if round.Settlement == nil {
		p.remember(queue, d, round)
		return nil
	}
	results, err := p.Settle(ctx, queue, []model.TokenSettlement{{Token: d.Token, Settlement: *round.Settlement}})
	switch {
	case err != nil:
		return err
	case results[0].Consequence == model.Lost:
		return results[0].Err
	case results[0].Err != nil: // the lock has ended without the commit, and the next delivery deals with that
		round.Task = Task{Time: round.Task.Time, Done: true}
	default:
		stored()
	}
	return nil
}

// historiesPerPage is small, since each may have model.MaxJournalBytes.
const historiesPerPage = 10

// IsUnfinished reports whether a job is a workflow that has begun, and may still run.
func IsUnfinished(job *broker.Job) bool {
	return job.Version != "" && (!job.Status.Done() || job.DeadLettered)
}

// listUnfinished returns a page of unfinished workflows. Among many finished jobs it may be short or empty.
func (p *Dispatcher) listUnfinished(ctx context.Context, queue, cursor string) (model.JobPage, error) {
	found := model.JobPage{Next: cursor}
	for range model.MaxJobPage / historiesPerPage {
		page, err := p.Broker.ListJobs(ctx, queue, "", found.Next, historiesPerPage-len(found.Jobs))
		if err != nil {
			return model.JobPage{}, err
		}
		found.Jobs = append(found.Jobs, slices.DeleteFunc(page.Jobs, func(job broker.Job) bool { return !IsUnfinished(&job) })...)
		if found.Next = page.Next; found.Next == "" || len(found.Jobs) == historiesPerPage {
			break
		}
	}
	return found, nil
}

// Histories returns a page of the unfinished workflows of a queue, and the cursor of the next or "".
func (p *Dispatcher) Histories(ctx context.Context, queue, cursor string) (tasks []Task, next string, err error) {
	page, err := p.listUnfinished(ctx, queue, cursor)
	for _, job := range page.Jobs {
		j, err := journal.Read(ctx, p.Broker, queue, job.ID, job.UID)
		if errors.Is(err, broker.ErrUnknownJob) {
			continue
		} else if err != nil {
			return nil, "", err
		}
		task := newLiveJournal(j).taskSince("", 0)
		task.ID, task.UID, task.Type, task.Time = job.ID, job.UID, j.MessageType(), j.Head.Now.UnixMilli()
		tasks = append(tasks, task)
	}
	return tasks, page.Next, err
}
