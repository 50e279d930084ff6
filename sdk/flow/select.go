package flow

import (
	"errors"
	"slices"
	"time"

	"parley/sdk/abi"
)

// Case is one alternative of Select. It can be used again, and its function may be nil.
type Case struct {
	wait     abi.Command // a sleep or signal, which each Select begins
	children []uint32    // or these
	chosen   func(w *Workflow, wait uint32) error
}

// OnSignal is chosen by the next signal of that name, also one that came earlier. Select fails if its body does not fit T.
func OnSignal[T any](name string, then func(T) error) Case {
	return Case{wait: abi.Command{Kind: abi.DoSignal, Name: name, Number: -1}, chosen: func(w *Workflow, wait uint32) error {
		value, err := result[T](w, wait, "signal", name)
		if err != nil || then == nil {
			return err
		}
		return then(value)
	}}
}

// OnSleep is chosen when d has passed since Select began. For one deadline in a loop, give deadline.Sub(w.Now()).
func OnSleep(name string, d time.Duration, then func() error) Case {
	return Case{wait: abi.Command{Kind: abi.DoSleep, Name: name, Number: milliseconds(d)}, chosen: func(*Workflow, uint32) error {
		if then == nil {
			return nil
		}
		return then()
	}}
}

// OnChild is chosen when f.Wait would return, and gives then what that returns. A child that is not chosen runs on.
func OnChild[T any](f Future[T], then func(T, error) error) Case {
	return Case{children: f.children, chosen: func(*Workflow, uint32) error {
		value, err := f.Wait()
		if then == nil {
			return err
		}
		return then(value, err)
	}}
}

// Select waits for the case that happens first, calls its function and returns that function's error. The other cases consume nothing. Children that
// have already ended go first, in the order of their ends.
func (w *Workflow) Select(cases ...Case) error {
	if len(cases) == 0 || slices.ContainsFunc(cases, func(c Case) bool { return c.chosen == nil }) {
		w.reject(errors.New("a Select needs cases, each from OnSignal, OnSleep or OnChild"))
	}
	waits := make([]uint32, len(cases))
	winner := w.firstEnded(cases, waits)
	for i, c := range cases {
		if winner < 0 && c.wait.Kind != 0 {
			waits[i] = w.issue(c.wait, nil)
		}
	}
	for winner < 0 {
		w.block(anyCommand)
		winner = w.firstEnded(cases, waits)
	}
	for i, wait := range waits {
		if wait != 0 && i != winner {
			w.issue(abi.Command{Kind: abi.DoLose, Number: int64(wait)}, nil)
		}
	}
	return cases[winner].chosen(w, waits[winner])
}

// firstEnded returns the index of the case whose commands all had their outcomes first, or -1.
func (w *Workflow) firstEnded(cases []Case, waits []uint32) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	first, firstOrder := -1, 0
	for i, c := range cases {
		commands := c.children
		if c.wait.Kind != 0 {
			commands = waits[i : i+1]
		}
		if order, ended := w.lastOutcome(commands); ended && (first < 0 || order < firstOrder) {
			first, firstOrder = i, order
		}
	}
	return first
}

func (w *Workflow) lastOutcome(commands []uint32) (order int, allEnded bool) {
	for _, id := range slices.Backward(commands) { // the last is the likeliest to be open
		outcome, ended := w.outcomes[id]
		if !ended {
			return 0, false
		}
		order = max(order, outcome.order)
	}
	return order, true
}
