package program

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/sdk/flow"
)

// Interpreter runs programs as workflows.
type Interpreter struct {
	Version  string // is part of each step's name, so no version replays the steps of another
	Delivery func(step *flow.Context) *Delivery
}

// execution is one run of a workflow's function.
type execution struct {
	Interpreter
	*flow.Workflow
	program  *Program
	outcomes []Outcome // of the calls so far
	children map[int]flow.Future[Mark]
	result   Mark
}

// calls has the code of each Kind. An error fails the workflow, unless the call has Catch.
var calls = map[Kind]func(*execution, *Call) (Outcome, error){
	Step:   (*execution).step,
	Undo:   (*execution).undo,
	Sleep:  (*execution).sleep,
	Signal: (*execution).signal,
	Child:  (*execution).child,
	Join:   (*execution).join,
	Throw:  func(*execution, *Call) (Outcome, error) { return Outcome{}, ErrFailed },
}

// Run is the workflow's function. Its result is the mark of the last step.
func (in Interpreter) Run(w *flow.Workflow, p Program) (Mark, error) {
	e := &execution{Interpreter: in, Workflow: w, program: &p, children: map[int]flow.Future[Mark]{}}
	for i := range p.Calls {
		call := &p.Calls[i]
		code := calls[call.Kind]
		if variant := variants[call.Kind]; call.Variant && variant != nil {
			code = variant
		}
		outcome, err := code(e, call)
		if err != nil && !call.Catch {
			return Mark{}, fmt.Errorf("call %d of %s: %w", i, p.ID, err)
		}
		outcome.Failed = err != nil
		e.outcomes = append(e.outcomes, outcome)
	}
	return e.result, nil
}

func (e *execution) name() string { return fmt.Sprint(e.Version, len(e.outcomes)) }

func (e *execution) body(call *Call) func(*flow.Context) (Mark, error) {
	begun := Mark{Program: e.program.ID, From: e.program.From, Call: len(e.outcomes), Outcomes: slices.Clone(e.outcomes)}
	return func(step *flow.Context) (Mark, error) {
		mark := begun
		err := call.Action.run(e.Delivery(step), &mark, call.Fatal)
		if call.Fatal && errors.Is(err, ErrFailed) {
			err = flow.Fatal(err)
		}
		return mark, err
	}
}

func (e *execution) step(call *Call) (_ Outcome, err error) {
	e.result, err = flow.StepWith(e.Workflow, e.name(), stepOptions(call), e.body(call))
	return Outcome{Value: e.result.Attempt}, err
}

func (e *execution) undo(call *Call) (Outcome, error) {
	body := e.body(call)
	e.Undo(e.name(), func(step *flow.Context) error {
		_, err := body(step)
		return err
	})
	return Outcome{}, nil
}

func (e *execution) sleep(call *Call) (Outcome, error) {
	e.Sleep(e.name(), time.Duration(call.Millis)*time.Millisecond)
	return Outcome{}, nil
}

func (e *execution) signal(call *Call) (outcome Outcome, err error) {
	timeout := flow.Forever
	if call.Millis > 0 {
		timeout = time.Duration(call.Millis) * time.Millisecond
		outcome.Deadline = e.Now().Add(timeout).UnixMilli()
	}
	outcome.Value, err = flow.Signal[string](e.Workflow, call.Name, timeout)
	return outcome, err
}

func (e *execution) child(call *Call) (Outcome, error) {
	var options []flow.ChildOption
	if call.AwaitRetry {
		options = append(options, flow.AwaitRetry)
	}
	e.children[len(e.outcomes)] = flow.Child[Mark](e.Workflow, e.name(), call.Child.Queue, childInput(call), options...)
	return Outcome{}, nil
}

func (e *execution) join(call *Call) (Outcome, error) {
	result, err := e.children[call.Of].Wait()
	return Outcome{Value: result.Attempt}, err
}
