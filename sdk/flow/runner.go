package flow

import (
	"bytes"
	"context"
	"fmt"
	"sync"

	"parley/sdk/abi"
)

// Host is the host's side of one attempt. Only Parley implements it.
type Host interface {
	// Next returns an instruction, whose Kind is 0 at the end.
	Next() (abi.Instruction, error)
	// Do returns the number of a command.
	Do(abi.Command) (uint32, error)
}

// Runner keeps the suspended functions of one workflow for a Host. Programs use Handle or parley.Workflow instead.
type Runner struct {
	function func(w *Workflow, input []byte) ([]byte, error)
	*functions
}

// functions has the suspended functions by the host's handles.
type functions struct {
	mu        sync.Mutex // guards suspended
	suspended map[uint32]*Workflow
}

// NewRunner returns a Runner of function.
func NewRunner[I, O any](function func(*Workflow, I) (O, error)) *Runner {
	own := &functions{suspended: map[uint32]*Workflow{}}
	return &Runner{functions: own, function: func(w *Workflow, data []byte) ([]byte, error) {
		var input I
		if err := decode(bytes.TrimPrefix(data, []byte("\uFEFF")), &input); err != nil {
			w.reject(fmt.Errorf("the job's body is not the JSON of a %T (%w); start the job again with a corrected body", input, err))
		}
		output, err := function(w, input)
		if err != nil {
			return nil, err
		}
		return w.encode(output, "the workflow's result"), nil
	}}
}

// take removes a function, so that an attempt that outlives its time shares it with no other.
func (r *Runner) take(handle uint32) *Workflow {
	r.mu.Lock()
	defer r.mu.Unlock()
	w := r.suspended[handle]
	delete(r.suspended, handle)
	return w
}

// Run follows the instructions of one attempt at a job, and returns the attempt's error.
func (r *Runner) Run(ctx context.Context, jobID string, h Host) error {
	return r.RunType(ctx, jobID, "DEFAULT", h)
}

// RunType is Run for a job with a message type.
func (r *Runner) RunType(ctx context.Context, jobID, messageType string, h Host) error {
	return r.follow(ctx, h, func() (string, string) { return jobID, messageType })
}

// follow is Run. It calls identify only if the function starts, which saves a plugin two host calls at each step.
func (r *Runner) follow(ctx context.Context, h Host, identify func() (jobID, messageType string)) error {
	var w *Workflow
	var handle uint32
	defer func() {
		if w != nil {
			w.drop()
		}
	}()
	for {
		next, err := h.Next()
		switch {
		case err != nil:
			return err
		case next.Kind == abi.NextDrop:
			if old := r.take(next.Function); old != nil {
				old.drop()
			}
			continue
		case next.Kind == 0:
			r.keep(handle, w)
			w = nil
			return nil
		case next.Kind == abi.NextStart:
			jobID, messageType := identify()
			handle, w = next.Function, newWorkflow(jobID, h, &next)
			w.messageType = messageType
			requestTypes(h, &next)
			started, input := w, next.Data
			err = w.start(ctx, func() ([]byte, error) { return r.function(started, input) })
		default:
			if w == nil {
				handle, w = next.Function, r.take(next.Function)
				w.mu.Lock()
				w.host = h
				w.mu.Unlock()
			}
			if next.Kind == abi.NextRun {
				err = w.runStep(ctx, h, next)
			} else {
				err = w.feed(ctx, next)
			}
		}
		if err != nil {
			return err
		}
	}
}

func (r *Runner) keep(handle uint32, w *Workflow) {
	if w == nil {
		return
	}
	w.mu.Lock()
	w.host = nil // do not retain the attempt's messages
	w.mu.Unlock()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.suspended[handle] = w
}

func newWorkflow(jobID string, h Host, start *abi.Instruction) *Workflow {
	return &Workflow{
		id: jobID, seed: start.Text, clock: start.Time, host: h, resumed: make(chan abi.Instruction, 1), blocked: make(chan struct{}, 1),
		bodies: map[uint32]body{}, outcomes: map[uint32]fedOutcome{}, deadlines: map[*abi.Command]int64{},
	}
}
