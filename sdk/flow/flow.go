package flow

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"parley/sdk"
	"parley/sdk/abi"
)

// Context is what the body of a step gets. It ends with the attempt.
type Context struct {
	context.Context
	key string
}

// Key is an idempotency key for the step, formatted as a UUID. It is the same in every attempt, and differs for every other step and job.
func (s *Context) Key() string { return s.key }

type unitKey struct{}

// Unit is the step's transaction in a plugin: its sends, SQL and HTTP calls. It is nil in a native handler, which has parley.MessageOf.
func (s *Context) Unit() *sdk.Unit {
	u, _ := s.Value(unitKey{}).(*sdk.Unit)
	return u
}

// Attempts limits the attempts of a step. After that many failures, Step returns an *Error. Without a limit, a step that keeps failing
// is dead-lettered by its queue, and the job waits for a fix and a retry.
type Attempts int

// Step runs body once for the job, in a transaction of its own, and returns its result as decoded from JSON.
func Step[T any](w *Workflow, name string, body func(*Context) (T, error), attempts ...Attempts) (T, error) {
	var o StepOptions
	for _, n := range attempts {
		o.Attempts = n
	}
	return StepWith(w, name, o, body)
}

// StepWith is Step with a timeout or a backoff of its own.
func StepWith[T any](w *Workflow, name string, o StepOptions, body func(*Context) (T, error)) (T, error) {
	id := w.issueStep(abi.DoStep, name, o, func(s *Context) (any, error) {
		value, err := body(s)
		return stepResult{value, new(T)}, err
	})
	var result T
	data, err := w.await(id, name)
	if err == nil {
		if err := decode(data, &result); err != nil { // the code has changed, which must not trigger the undo steps
			w.reject(fmt.Errorf("the recorded result of step %q no longer fits its type: %w", name, err))
		}
	}
	return result, err
}

// Undo registers a step that runs if the workflow fails or is cancelled. They run in reverse order. Register one before a step that calls
// another service, because a call that fails may have had its effect.
func (w *Workflow) Undo(name string, body func(*Context) error) {
	w.UndoWith(name, StepOptions{}, body)
}

// UndoWith is Undo with a timeout or a backoff of its own. It takes no Attempts, because an undo step is retried without a limit.
func (w *Workflow) UndoWith(name string, o StepOptions, body func(*Context) error) {
	if o.Attempts != 0 {
		w.reject(fmt.Errorf("undo %q has Attempts, but an undo step is never given up; remove the option", name))
	}
	w.issueStep(abi.DoUndo, name, o, func(s *Context) (any, error) { return nil, body(s) })
}

func (w *Workflow) issueStep(kind uint32, name string, o StepOptions, b body) uint32 {
	w.setStepOptions(name, o)
	if o.Timeout > 0 {
		b = withTimeout(b, time.Duration(milliseconds(o.Timeout))*time.Millisecond)
	}
	return w.issue(abi.Command{Kind: kind, Name: name, Number: int64(o.Attempts)}, b)
}

func withTimeout(b body, timeout time.Duration) body {
	return func(s *Context) (any, error) {
		var cancel context.CancelFunc
		s.Context, cancel = context.WithTimeout(s.Context, timeout)
		defer cancel()
		return b(s)
	}
}

// Sleep pauses the workflow, which holds no worker meanwhile.
func (w *Workflow) Sleep(name string, d time.Duration) {
	_, _ = w.await(w.issue(abi.Command{Kind: abi.DoSleep, Name: name, Number: milliseconds(d)}, nil), name) // a sleep cannot fail
}

// SleepUntil is Sleep until a time. It returns at once if that has passed.
func (w *Workflow) SleepUntil(name string, t time.Time) {
	w.setOptions(object{"until": t.Add(time.Millisecond - 1).UnixMilli()})
	w.Sleep(name, 0)
}

// Forever is the timeout of a Signal that has none.
const Forever time.Duration = 1<<63 - 1

// Signal returns the next signal of that name, also one that came earlier, or ErrTimeout. A signal without a body is the zero value.
func Signal[T any](w *Workflow, name string, timeout time.Duration) (T, error) {
	command := abi.Command{Kind: abi.DoSignal, Name: name, Number: -1}
	if timeout != Forever {
		command.Number = milliseconds(timeout)
	}
	return result[T](w, w.issue(command, nil), "signal", name)
}

func milliseconds(d time.Duration) int64 {
	ms := max(d, 0).Milliseconds()
	if d%time.Millisecond > 0 {
		ms++
	}
	return ms
}

func result[T any](w *Workflow, id uint32, kind, name string) (value T, err error) {
	data, err := w.await(id, name)
	if err != nil {
		return value, err
	}
	if err = decode(data, &value); err != nil {
		return value, fmt.Errorf("%s %q: %w", kind, name, err)
	}
	return value, nil
}

// ChildOption changes how a child is started.
type ChildOption int64

const (
	// AwaitRetry keeps the workflow waiting while the child is a dead letter, until it is retried, cancelled or purged.
	AwaitRetry ChildOption = 1
	// DeployedVersion runs a child in the workflow's own plugin on the deployed version, and not on the workflow's.
	DeployedVersion ChildOption = 2
)

// Future is the result of children that run beside the workflow.
type Future[T any] struct {
	children *childSet
	wait     func() (T, error)
}

// Wait blocks until the children have ended.
func (f Future[T]) Wait() (T, error) { return f.wait() }

// Child starts a job on a job queue. It is cancelled if the workflow ends first; for a job that outlives the workflow, send from a step.
// The input may be a Message.
func Child[T any](w *Workflow, name, queue string, input any, options ...ChildOption) Future[T] {
	var flags ChildOption
	for _, option := range options {
		flags |= option
	}
	input = w.setChildOptions(name, input, flags)
	command := abi.Command{Kind: abi.DoChild, Name: name, Queue: queue, Number: int64(flags & AwaitRetry), Data: w.encode(input, "the input of child "+name)}
	id := w.issue(command, nil)
	return Future[T]{&childSet{commands: []uint32{id}}, func() (T, error) { return result[T](w, id, "child", name) }}
}

// Children starts a child for each input. Wait returns when all have ended: their results in order, with zero values for those that failed,
// and their errors joined.
func Children[T, I any](w *Workflow, name, queue string, inputs []I, options ...ChildOption) Future[[]T] {
	children, ids := make([]Future[T], len(inputs)), make([]uint32, len(inputs))
	for i, input := range inputs {
		children[i] = Child[T](w, name, queue, input, options...)
		ids[i] = children[i].children.commands[0]
	}
	return Future[[]T]{&childSet{commands: ids}, func() ([]T, error) {
		results, failures := make([]T, len(children)), make([]error, len(children))
		for i, child := range children {
			results[i], failures[i] = child.Wait()
		}
		return results, errors.Join(failures...)
	}}
}

// ID is the job's id.
func (w *Workflow) ID() string { return w.id }

// Type is the message type with which the job was started.
func (w *Workflow) Type() string { return w.messageType }

// Now is the time of the latest outcome, which is the same in a replay.
func (w *Workflow) Now() time.Time { return time.UnixMilli(w.clock).UTC() }

// Random gives the same numbers in a replay, and others for every other job.
func (w *Workflow) Random() *rand.Rand {
	if w.random == nil {
		w.random = rand.New(rand.NewChaCha8(sha256.Sum256([]byte(w.seed))))
	}
	return w.random
}

// Changed is false for a job that passed this point before the call was added, and true for all others. It lets new code replay old journals.
func (w *Workflow) Changed(label string) bool {
	return w.issue(abi.Command{Kind: abi.DoChanged, Name: label}, nil) != 0
}

type restart struct{ input []byte }

func (restart) Error() string { return "the workflow restarts" }

// Restart returns the error with which the function begins again: with that input, an empty journal and the deployed version, or its parent's.
// Its undo steps are forgotten, and signals that it has not awaited stay.
func (w *Workflow) Restart(input any) error {
	return restart{w.encode(input, "the input of the restart")}
}
