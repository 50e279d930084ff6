package program

import (
	"cmp"
	"time"

	"parley/sdk/flow"
)

var variants = map[Kind]func(*execution, *Call) (Outcome, error){
	Sleep:  (*execution).sleepUntil,
	Signal: (*execution).selectSignal,
	Join:   (*execution).selectChild,
}

func stepOptions(call *Call) flow.StepOptions {
	o := flow.StepOptions{Attempts: flow.Attempts(call.Attempts)}
	if call.Variant {
		o.Backoff = flow.Backoff{Initial: 200 * time.Millisecond, Max: 400 * time.Millisecond, Jitter: 0.5}
		if call.Attempts > 0 { // such a step may fail anyway
			o.Timeout = 100 * time.Millisecond
		}
	}
	return o
}

func (e *execution) childInput(call *Call) any {
	child := *call.Child.After(e.program.Heard(e.outcomes)).Program
	if call.Priced {
		child.Amount = PriceCents / e.centsPerUnit()
	}
	if call.Variant {
		return flow.Message{Type: cmp.Or(child.Type, defaultType), Properties: map[string]any{"variant": true}, Input: child}
	}
	return child
}

func (e *execution) sleepUntil(call *Call) (Outcome, error) {
	e.SleepUntil(e.name(), e.Now().Add(time.Duration(call.Millis)*time.Millisecond))
	return Outcome{}, nil
}

// selectSignal first races the signal against a short sleep, so that a wait that lost could swallow it.
func (e *execution) selectSignal(call *Call) (outcome Outcome, err error) {
	signal := flow.OnSignal(call.Name, func(value string) error {
		outcome.Value = value
		return nil
	})
	err = e.Select(signal, flow.OnSleep(e.name(), 20*time.Millisecond, func() (err error) {
		outcome, err = e.signal(call)
		return err
	}))
	return outcome, err
}

func (e *execution) selectChild(call *Call) (outcome Outcome, err error) {
	err = e.Select(flow.OnSignal[any]("never sent", nil), flow.OnChild(e.children[call.Of], func(result Mark, err error) error {
		outcome.Value = result.Attempt
		return err
	}))
	return outcome, err
}
