package flow

import (
	"errors"
	"slices"
	"time"

	"parley/sdk/abi"
)

// Case is one alternative of Select. It can be made once for a loop, and its function may be nil.
type Case struct {
	wait     *abi.Command // a sleep or signal, which each Select begins
	children *childSet    // or these
	chosen   func(w *Workflow, wait uint32) error
}

// childSet is shared by the copies of a Future.
type childSet struct {
	commands []uint32
	selected bool
}

// OnSignal is chosen by the next signal of that name, also one that came earlier. Select fails if its body does not fit T.
func OnSignal[T any](name string, then func(T) error) Case {
	return Case{wait: &abi.Command{Kind: abi.DoSignal, Name: name, Number: -1}, chosen: func(w *Workflow, wait uint32) error {
		value, err := result[T](w, wait, "signal", name)
		if err != nil || then == nil {
			return err
		}
		return then(value)
	}}
}

// OnSleep is chosen when d has passed since the first Select with this Case began. After that it begins again.
func OnSleep(name string, d time.Duration, then func() error) Case {
	return Case{wait: &abi.Command{Kind: abi.DoSleep, Name: name, Number: milliseconds(d)}, chosen: func(*Workflow, uint32) error {
		if then == nil {
			return nil
		}
		return then()
	}}
}

// OnChild is chosen when f.Wait would return, and gives then what that returns. It is chosen only once for f, and
// a child that is not chosen runs on.
func OnChild[T any](f Future[T], then func(T, error) error) Case {
	return Case{children: f.children, chosen: func(*Workflow, uint32) error {
		f.children.selected = true
		value, err := f.Wait()
		if then == nil {
			return err
		}
		return then(value, err)
	}}
}

// Select waits for the case that happens first, calls its function and returns that function's error. The other cases consume nothing. Children that
// have already ended go first, in the order of their ends. A zero Case is never chosen, like a nil channel.
func (w *Workflow) Select(cases ...Case) error {
	cases = slices.DeleteFunc(slices.Clone(cases), func(c Case) bool { return c.wait == nil && (c.children == nil || c.children.selected) })
	if len(cases) == 0 {
		w.reject(errors.New("a Select needs cases that can still happen: OnSignal, OnSleep, or OnChild of a child that no Select has chosen"))
	}
	waits := make([]uint32, len(cases))
	winner := w.firstEnded(cases, waits)
	for i, c := range cases {
		if winner < 0 && c.wait != nil {
			waits[i] = w.begin(c.wait)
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
	delete(w.deadlines, cases[winner].wait)
	return cases[winner].chosen(w, waits[winner])
}

// begin issues the wait of a Case. A sleep that has lost before keeps its deadline.
func (w *Workflow) begin(wait *abi.Command) uint32 {
	if deadline, began := w.deadlines[wait]; began {
		w.setOptions(object{"until": deadline})
	} else if wait.Kind == abi.DoSleep {
		w.deadlines[wait] = w.clock + wait.Number
	}
	return w.issue(*wait, nil)
}

// firstEnded returns the index of the case whose commands all had their outcomes first, or -1.
func (w *Workflow) firstEnded(cases []Case, waits []uint32) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	first, firstOrder := -1, 0
	for i, c := range cases {
		commands := waits[i : i+1]
		if c.wait == nil {
			commands = c.children.commands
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
