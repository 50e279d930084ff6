package cases

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/workflow"
)

// The names used on the embedded broker, because a case's own names need not be valid for a broker.
const (
	workflowQueue = "workflow"
	childQueue    = "children"
	workflowID    = "job"
)

// endlessLease keeps the readers alive through the jumps of the clock.
const endlessLease = 200 * 365 * 24 * time.Hour

// jobBroker is an embedded broker on the case's clock. It has the case's workflow and its children.
type jobBroker struct {
	broker             *redisbroker.Broker
	clock              atomic.Int64 // Unix milliseconds
	workflow, children model.Reader
	uid                string
}

// openJobBroker starts the job, and returns its first delivery after that many failures.
func openJobBroker(ctx context.Context, now time.Time, failures int) (_ *jobBroker, unit *model.Unit, err error) {
	b := new(jobBroker)
	b.setClock(now)
	if b.broker, err = redisbroker.OpenEmbedded(ctx, redisbroker.Options{Now: b.clock.Load}); err != nil {
		return nil, nil, err
	}
	if unit, err = b.start(ctx); err == nil {
		b.uid = unit.Messages[0].JobUID
	}
	for ; err == nil && failures > 0; failures-- {
		if _, err = settle(ctx, b.workflow, model.Settlement{Unit: unit, Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError}); err == nil {
			unit, err = fetch(ctx, b.workflow)
		}
	}
	if err != nil {
		b.close()
		return nil, nil, err
	}
	return b, unit, nil
}

func (b *jobBroker) start(ctx context.Context) (_ *model.Unit, err error) {
	queues := []broker.QueueSettings{broker.DefaultQueue(workflowQueue, false), broker.DefaultQueue(childQueue, false)}
	for i := range queues {
		queues[i].Jobs, queues[i].OnDeadLetter = broker.DefaultJobs(), "park"
	}
	if _, err = b.broker.Apply(ctx, broker.Definitions{Queues: queues}, false); err != nil {
		return nil, err
	}
	options := model.ReaderOptions{Slots: 1, Limit: 1, Lease: endlessLease, NoState: true}
	if b.workflow, err = b.broker.OpenReader(ctx, workflowQueue, options); err != nil {
		return nil, err
	}
	if b.children, err = b.broker.OpenReader(ctx, childQueue, options); err != nil {
		return nil, err
	}
	if _, err = b.broker.Send(ctx, workflowQueue, broker.Outgoing{MessageID: workflowID}); err != nil {
		return nil, err
	}
	return fetch(ctx, b.workflow)
}

func (b *jobBroker) close() { _ = b.broker.Close() } // it keeps nothing

// setClock avoids 0, which would select the machine's clock.
func (b *jobBroker) setClock(now time.Time) { b.clock.Store(max(now.UnixMilli(), 1)) }

// next returns the next delivery of a reader, or nil if none is due.
func (b *jobBroker) next(ctx context.Context, reader model.Reader) (*model.Unit, error) {
	if unit, err := fetch(ctx, reader); unit != nil || err != nil {
		return unit, err
	}
	if _, err := b.broker.Maintain(ctx); err != nil {
		return nil, err
	}
	return fetch(ctx, reader)
}

func (b *jobBroker) job(ctx context.Context) (broker.Job, error) {
	return b.broker.Job(ctx, workflowQueue, workflowID, b.uid)
}

// caseStore is the workflow.Store of a case. It ignores the case's own names.
type caseStore struct {
	workflow.Store // nil in the first attempt, which reads only the clock
	uid            string
	world          *world
}

// QueueClock implements workflow.Store.
func (s caseStore) QueueClock(context.Context, string) (time.Time, error) { return s.world.now, nil }

// ReadJournal implements workflow.Store.
func (s caseStore) ReadJournal(ctx context.Context, _, _ string, first int, mail bool) (model.JournalPart, error) {
	part, err := s.Store.ReadJournal(ctx, workflowQueue, s.uid, first, mail)
	unwrapReplies(part.Mail)
	return part, err
}

func (j *workflowJob) store() workflow.Store {
	if j.broker == nil {
		return caseStore{world: j.world}
	}
	return caseStore{j.broker.broker, j.broker.uid, j.world}
}

func fetch(ctx context.Context, reader model.Reader) (*model.Unit, error) {
	for {
		reply, err := reader.Turn(ctx, model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})
		if len(reply.Units) > 0 {
			return reply.Units[0], err
		}
		if err != nil || !reply.Again {
			return nil, err
		}
	}
}

func settle(ctx context.Context, reader model.Reader, s model.Settlement) (model.Consequence, error) {
	reply, err := reader.Turn(ctx, model.TurnRequest{Settle: []model.Settlement{s}, Top: 1})
	if err != nil {
		return 0, err
	}
	if result := reply.Results[0]; result.Consequence == model.Refused || result.Consequence == model.Lost {
		return 0, fmt.Errorf("the broker rejects the workflow's commit: %w", result.Err)
	}
	return reply.Results[0].Consequence, nil
}
