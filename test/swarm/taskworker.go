package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/workflow"
	"parley/sdk/abi"
	"parley/sdk/flow"
	"parley/test/swarm/internal/program"
)

var (
	callKinds    = []string{abi.DoStep: "step", "undo", "sleep", "signal", "child", "changed", "return", "throw", "restart"}
	errTaskEnded = errors.New("the task has ended")
)

// taskPollWait is long, as in the clients: a hundred idle workers that poll each second saturate Redis on a busy machine.
const taskPollWait = 20 * time.Second

// taskWorker runs one delivery of a workflow by the protocol of the Node and Python workers. It implements flow.Host.
type taskWorker struct {
	nativeHandler
	nativeUnit // for Work
	client     *parley.Client
	hosts      [2]*workflow.Dispatcher // each reply goes to either
	job, task  workflow.Task

	reply    workflow.TaskReply
	options  []byte
	names    []string                   // of the calls so far
	recorded map[int]workflow.TaskEvent // the journal's calls
	after    int                        // the call whose outcome the function is handling
	clock    int64
	running  *workflow.TaskResult
	isFatal  bool
	branches

	isCorrected bool // the job is a rerun with a corrected input
}

func (h nativeHandler) pollTasks(ctx context.Context, c *parley.Client) {
	hosts := [2]*workflow.Dispatcher{inclient.Of(c).WorkflowTasks(), inclient.Of(c).WorkflowTasks()}
	for ctx.Err() == nil {
		tasks, _, err := hosts[0].Receive(ctx, h.Queue, "", 1, 1, taskPollWait)
		if err != nil {
			nativeUnit{ctx: ctx}.Work(100 * time.Millisecond)
		}
		for _, task := range tasks {
			(&taskWorker{nativeHandler: h, client: c, hosts: hosts, job: task}).deliver(ctx)
		}
	}
}

// deliver replays the function at first, and after each failed step or rejected reply.
func (t *taskWorker) deliver(ctx context.Context) {
	var interrupt context.CancelFunc
	t.ctx, interrupt = context.WithCancel(ctx)
	defer interrupt()
	go t.renew(interrupt)
	runner := flow.NewRunner(program.Interpreter{Delivery: t.ofStep, Parallel: t.planBranches}.Function(t.job.Type))
	for rejections := 0; !t.task.Done && t.ctx.Err() == nil; {
		err := t.send(&workflow.TaskReply{})
		if err == nil {
			err = runner.RunType(t.ctx, t.job.ID, t.job.Type, t)
		}
		switch {
		case t.running != nil:
			t.failStep(err)
		case errors.Is(err, broker.ErrLockLost), errors.Is(err, broker.ErrJobCancelled):
			interrupt()
		case !errors.Is(err, errTaskEnded):
			fmt.Fprintln(os.Stderr, "task of", t.job.ID, err)
			if rejections++; rejections == 3 {
				interrupt()
			}
			t.Work(100 * time.Millisecond)
		}
	}
	if !t.task.Done {
		t.hosts[1].Release(ctx, t.Queue, t.job.LockToken)
	}
}

func (t *taskWorker) renew(interrupt func()) {
	for t.Work(200 * time.Millisecond); t.ctx.Err() == nil; t.Work(200 * time.Millisecond) {
		if _, err := t.client.Renew(t.ctx, t.Queue, t.job.LockToken); errors.Is(err, broker.ErrLockLost) || errors.Is(err, broker.ErrJobCancelled) {
			interrupt()
		}
	}
}

func (t *taskWorker) send(reply *workflow.TaskReply) error {
	task, err := t.hosts[rand.N(2)].Reply(t.ctx, t.Queue, t.job.LockToken, reply, func(string) error { return nil })
	result := t.reply.Result
	if result != nil {
		result.Fed = false
	}
	if err != nil {
		return err
	}
	t.task, t.reply.Calls = task, nil
	if task.Since == "" { // the function begins again, also when Redis has lost the page that it had reached
		t.names, t.recorded, t.clock, t.reply.Lost = nil, map[int]workflow.TaskEvent{}, 0, nil
		t.block = nil
	}
	if result != nil && !t.isListed(result) {
		t.reply.Result = nil
	}
	t.dropUnlistedRuns()
	for _, event := range task.Events {
		if event.Type == "start" {
			t.isCorrected = isCorrectedInput(event.Data)
		}
		if event.Type == "call" {
			t.recorded[event.Call] = event
			checkFingerprint(t.job.ID, &event, t.isCorrected)
		}
	}
	return nil
}

// isListed reports whether the latest task still wants that attempt.
func (t *taskWorker) isListed(r *workflow.TaskResult) bool {
	return slices.ContainsFunc(t.task.Steps, func(s workflow.TaskStep) bool { return s.Call == r.Call && s.Attempt == r.Attempt })
}

// Next implements flow.Host.
func (t *taskWorker) Next() (abi.Instruction, error) {
	kinds := map[string]uint32{"start": abi.NextStart, "resolved": abi.NextResolve, "rejected": abi.NextReject}
	for !t.task.Done && t.ctx.Err() == nil {
		switch {
		case len(t.task.Events) > 0:
			e := t.task.Events[0]
			if t.task.Events, t.clock = t.task.Events[1:], max(t.clock, e.Time); e.Type == "call" {
				continue
			}
			if t.after = e.Call; !t.block.has(e.Call) {
				return abi.Instruction{Kind: kinds[e.Type], Command: uint32(e.Call), Time: t.clock, Text: e.Seed + e.Reason, Data: []byte(e.Data)}, nil
			}
			if outcome, ended := t.continueBranch(&e); ended {
				return outcome, nil
			}
		case len(t.task.Steps) > 0 && t.reply.Result == nil && !t.block.has(t.task.Steps[0].Call):
			step := t.task.Steps[0]
			t.running, t.isFatal = &workflow.TaskResult{Call: step.Call, Attempt: step.Attempt}, false
			return abi.Instruction{Kind: abi.NextRun, Command: uint32(step.Call), Time: t.clock, Text: step.Key}, nil
		default:
			t.runBranchSteps()
			t.reply.Stamp = t.task.Stamp
			if err := t.send(&t.reply); err != nil {
				return abi.Instruction{}, err
			}
		}
	}
	return abi.Instruction{}, errTaskEnded
}

// Do implements flow.Host.
func (t *taskWorker) Do(c abi.Command) (uint32, error) {
	switch {
	case c.Kind == abi.DoStep && c.Name == allBranches:
		return t.beginBranches(), nil
	case c.Kind == abi.DoChanged && t.hasOtherCallNext(c):
		return 0, nil
	case int(c.Kind) < len(callKinds):
		return uint32(t.call(c)), nil
	case c.Kind == abi.DoOptions:
		t.options = c.Data
	case c.Kind == abi.DoLose:
		t.reply.Lost = append(t.reply.Lost, int(c.Number))
	case c.Kind == abi.DoStepFatal:
		t.isFatal = true
	case c.Kind == abi.DoStepResult:
		r := t.endStep()
		if r.Data, r.Fed = string(c.Data), t.task.MayFeed; r.Fed {
			t.task.Events = []workflow.TaskEvent{{Type: "resolved", Call: r.Call, Time: r.Time, Data: r.Data}}
		}
	}
	return 0, nil
}

// call returns the number of the command, and adds it to the reply unless the journal has it.
func (t *taskWorker) call(c abi.Command) int {
	if t.names = append(t.names, c.Name); len(t.names) > len(t.recorded) {
		call := workflow.TaskCall{
			Kind: callKinds[c.Kind], Name: c.Name, Queue: c.Queue, Data: string(c.Data), Number: c.Number, Options: t.options, After: t.after,
		}
		addFingerprint(&call, len(t.names), t.isCorrected)
		t.reply.Calls = append(t.reply.Calls, call)
	}
	t.options = nil
	return len(t.names)
}

func (t *taskWorker) hasOtherCallNext(c abi.Command) bool {
	next, isRecorded := t.recorded[len(t.names)+1]
	return isRecorded && (next.Kind != callKinds[c.Kind] || next.Name != c.Name)
}

func (t *taskWorker) endStep() *workflow.TaskResult {
	// This worker shares Redis's clock. The protocol's estimate is early by the task's time in transit, which the checker cannot bound.
	t.running.Time = max(t.task.Time, time.Now().UnixMilli())
	t.reply.Result, t.running = t.running, nil
	return t.reply.Result
}

func (t *taskWorker) failStep(err error) {
	r := t.endStep()
	r.Effects, r.Failure = nil, &workflow.TaskFailure{Kind: "error", Message: err.Error()}
	if t.isFatal {
		r.Failure.Kind = "fatal"
	}
}

func (t *taskWorker) ofStep(*flow.Context) *program.Delivery {
	d := t.deliveryOf(t.running)
	if t.Writes {
		d.Jobs.Output = func(chunk []byte) error {
			t.running.Output++
			next := broker.JobAppend{Sequence: t.running.Output, Chunk: chunk, Step: t.names[t.running.Call-1]}
			_, err := t.client.AppendJobOutput(t.ctx, t.Queue, t.job.LockToken, next) // truncation does not fail a step
			return err
		}
	}
	return d
}

// deliveryOf returns an attempt that stages its effects in result. Any goroutine may call it.
func (t *taskWorker) deliveryOf(result *workflow.TaskResult) *program.Delivery {
	held, _ := inclient.Store(t.client).Locked(t.ctx, t.Queue, []string{t.job.LockToken}) // without it, the step may fail once more
	unit := taskUnit{t.nativeUnit, result}
	d := &program.Delivery{ID: t.job.ID, Attempt: newAttempt(), Failures: result.Attempt - 1, Unit: unit, Note: t.attempts.note}
	d.Resubmitted = len(held) > 0 && held[0].Unit.Messages[0].ResubmitCount > 0
	d.Jobs.Cancel = func(queue, id string) error {
		return unit.stage(workflow.TaskEffect{Kind: "cancel", Queue: queue, ID: id})
	}
	d.Jobs.Signal = func(queue, id, name string, value []byte) error {
		return unit.stage(workflow.TaskEffect{Kind: "signal", Queue: queue, ID: id, Name: name, Data: string(value)})
	}
	return d
}

// taskUnit implements program.Unit.
type taskUnit struct {
	nativeUnit // for Work; a worker has no transaction, dialog or state
	result     *workflow.TaskResult
}

func (u taskUnit) Send(queue, id, session string, properties map[string]string, body []byte) error {
	message := program.Encode(map[string]any{"message_id": id, "session_id": session, "properties": properties, "body_base64": body})
	return u.stage(workflow.TaskEffect{Kind: "send", Queue: queue, Message: message})
}

func (u taskUnit) stage(e workflow.TaskEffect) error {
	u.result.Effects = append(u.result.Effects, e)
	return nil
}
