package hosttest

import (
	"context"
	"errors"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/workflow"
)

// stepper is a worker that runs one step after another, and counts how often its host reads the lock.
type stepper struct {
	workflow.TaskBroker
	x     *rig
	host  *workflow.Dispatcher
	token string
	task  workflow.Task
	reads int
}

func (s *stepper) Locked(ctx context.Context, queue string, tokens []string) ([]model.Delivery, error) {
	s.reads++
	return neverAging(s.TaskBroker.Locked(ctx, queue, tokens))
}

func (s *stepper) ReceiveWorkflows(ctx context.Context, queue, process string, most int, wait time.Duration) ([]model.Delivery, error) {
	return neverAging(s.TaskBroker.ReceiveWorkflows(ctx, queue, process, most, wait))
}

// QueueClock never lags, since Redis is on this machine.
func (*stepper) QueueClock(context.Context, string) (time.Time, error) { return time.Now(), nil }

// neverAging keeps a slow machine from ending the worker's turn.
func neverAging(all []model.Delivery, err error) ([]model.Delivery, error) {
	for i := range all {
		all[i].ReceivedAt = time.Now().Add(time.Hour)
	}
	return all, err
}

// newStepper returns one that is running the second step of the job j.
func newStepper(t *testing.T) (*rig, *stepper) {
	x := newRig(t)
	x.host()
	x.start("j", "1")
	s := &stepper{TaskBroker: inclient.Store(x.client), x: x, host: inclient.Of(x.client).WorkflowTasks()}
	s.host.Broker = s
	tasks, _, err := s.host.Receive(x.ctx, "in", "", 1, 1, time.Minute)
	x.check(err)
	s.task, s.token = tasks[0], tasks[0].LockToken
	x.check(s.reply("step"))
	x.check(s.reply("step"))
	return x, s
}

// reply ends the running step, and makes a call of that kind.
func (s *stepper) reply(kind string) (err error) {
	reply := workflow.TaskReply{Stamp: s.task.Stamp, Calls: []workflow.TaskCall{{Kind: kind, Name: "next"}}}
	for _, step := range s.task.Steps {
		reply.Result = &workflow.TaskResult{Call: step.Call, Attempt: step.Attempt, Time: s.task.Time, Fed: true}
	}
	s.task, err = s.host.Reply(s.x.ctx, "in", s.token, &reply, func(string) error { return nil })
	return err
}

func TestStepsInARowNeedNoReadOfTheLock(t *testing.T) {
	x, s := newStepper(t)
	for !s.task.Done {
		x.equal("reads", s.reads, 0)
		x.check(s.reply("step"))
	}
	x.equal("reads at the end of the turn", s.reads, 1)
}

func TestAReplyMeetsWhatHappenedDuringItsStep(t *testing.T) {
	t.Parallel()
	t.Run("signal", func(t *testing.T) {
		x, s := newStepper(t)
		x.signal("j", "next", "7")
		x.check(s.reply("step"))
		x.equal("reads", s.reads, 1)
		x.check(s.reply("signal"))
		x.equal("the signal", s.task.Events[len(s.task.Events)-1].Data, "7")
	})
	t.Run("cancel", func(t *testing.T) {
		x, s := newStepper(t)
		x.cancel("j")
		x.equal("cancelled", errors.Is(s.reply("step"), broker.ErrJobCancelled), true)
	})
	t.Run("pause", func(t *testing.T) {
		x, s := newStepper(t)
		x.check(x.SetStatus(x.ctx, "in", broker.QueueReceiveDisabled))
		x.check(s.reply("step"))
		x.equal("done", s.task.Done, true)
	})
	t.Run("release", func(t *testing.T) {
		x, s := newStepper(t)
		s.host.Release(x.ctx, "in", s.token)
		x.equal("lock lost", errors.Is(s.reply("step"), broker.ErrLockLost), true)
	})
	t.Run("the same reply on another host", func(t *testing.T) {
		x, s := newStepper(t)
		other := *s
		other.host = inclient.Of(x.client).WorkflowTasks()
		other.host.Broker = &other
		x.check(other.reply("step"))
		x.equal("stale", errors.Is(s.reply("step"), workflow.ErrStale), true)
		s.task = other.task
		x.check(s.reply("step"))
		x.equal("the step", s.task.Steps[0].Call, 4)
	})
}
