package native

import (
	"context"
	"errors"
	"time"

	"parley/internal/workflow"
	"parley/sdk/abi"
	"parley/sdk/flow"
)

// A handler keeps suspended workflows in this much memory. Each counts as its journal and a goroutine.
const (
	suspendedBytes = 128 << 20
	goroutineBytes = 16 << 10
)

// Workflow returns a Handler that runs function as a durable workflow. Its queue needs the setting jobs: {}.
func Workflow[I, O any](function func(*flow.Workflow, I) (O, error)) Handler {
	return &workflowHandler{flow.NewRunner(function), workflow.NewFunctions(suspendedBytes, goroutineBytes)}
}

type messageKey struct{}

// MessageOf returns the transaction of a workflow's step, for its sends, SQL and progress. It is nil for any other context.
func MessageOf(step context.Context) *Message {
	m, _ := step.Value(messageKey{}).(*Message)
	return m
}

type workflowHandler struct {
	runner    *flow.Runner
	functions *workflow.Functions
}

// Handle implements Handler.
func (h *workflowHandler) Handle(ctx context.Context, m *Message) error {
	if m.attempt.workflow == nil {
		return errors.New("a workflow runs only on a job queue; give the queue the setting jobs: {}")
	}
	return h.runner.RunType(context.WithValue(ctx, messageKey{}, m), m.MessageID, m.Type, workflowHost{m.attempt, h.functions})
}

// dropWorkflows ends the goroutines of a handler's suspended workflows.
func dropWorkflows(handler Handler) {
	switch h := handler.(type) {
	case ByType:
		for _, inner := range h {
			dropWorkflows(inner)
		}
	case *workflowHandler:
		h.functions.DropAll()
		_ = h.runner.Run(context.Background(), "", workflowHost{functions: h.functions}) // dropping cannot fail
	}
}

// workflowHost implements flow.Host. Without an attempt it can only drop suspended workflows.
type workflowHost struct {
	attempt   *attempt
	functions *workflow.Functions
}

// Next implements flow.Host.
func (h workflowHost) Next() (abi.Instruction, error) {
	if h.attempt != nil {
		next, err := h.attempt.workflow.Next(h.functions)
		if err == nil && next.Kind == abi.NextRun {
			err = h.attempt.limitStep()
		}
		return next, err
	}
	if handle, found := h.functions.NextDropped(); found {
		return abi.Instruction{Kind: abi.NextDrop, Function: handle}, nil
	}
	return abi.Instruction{}, nil
}

// limitStep ends the attempt if its step ignores the deadline that package flow gives its context.
func (a *attempt) limitStep() error {
	timeout, err := a.workflow.StepTimeout(a.opts.Timeout, "the handler's timeout")
	a.mu.Lock()
	defer a.mu.Unlock()
	if timeout > 0 && a.inv != nil {
		a.step = &stepLimit{timeout, time.Now().Add(timeout), time.AfterFunc(timeout+gracePeriod, a.cancel)}
	}
	return err
}

type stepLimit struct {
	timeout time.Duration
	end     time.Time
	timer   *time.Timer
}

// Do implements flow.Host.
func (h workflowHost) Do(command abi.Command) (uint32, error) {
	a := h.attempt
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failure != nil { // the step has ignored that an effect could not be staged
		return 0, a.failure
	}
	return a.workflow.Do(command, a.effects)
}
