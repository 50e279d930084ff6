// Command spoiled has the handlers that checkWarmInstances expects.
package main

import (
	"errors"

	"parley/sdk"
	"parley/sdk/flow"
)

var (
	isSpoiled bool
	started   int
)

func work(spoils bool) error {
	if isSpoiled = isSpoiled || spoils; isSpoiled {
		return errors.New("spoiled")
	}
	return nil
}

func message(_ *sdk.Unit, m sdk.Message) error {
	return work(string(m.Body()) == "spoil" && m.Attempt() == 1)
}

func waiter(w *flow.Workflow, _ any) (int, error) {
	started++
	_, err := flow.Signal[any](w, "go", flow.Forever)
	return started, err
}

func flaky(w *flow.Workflow, _ any) (int, error) {
	calls := 0
	return flow.Step(w, "flaky", func(c *flow.Context) (int, error) {
		if calls++; c.Unit().Message(0).Attempt() == 1 {
			return 0, errors.New("once")
		}
		return calls, nil
	})
}

func limited(w *flow.Workflow, _ any) (string, error) {
	return flow.Step(w, "limited", func(c *flow.Context) (string, error) { return "done", work(c.Unit().Message(0).Attempt() == 1) }, 2)
}

func fatal(w *flow.Workflow, _ any) (string, error) {
	return flow.Step(w, "fatal", func(c *flow.Context) (string, error) {
		if isSpoiled {
			return "", flow.Fatal(errors.New("spoiled"))
		}
		return "done", work(c.Unit().Message(0).Attempt() == 1)
	})
}

func init() {
	sdk.Handle(sdk.ByType{
		"*": message, "waiter": flow.Handler(waiter), "flaky": flow.Handler(flaky), "limited": flow.Handler(limited), "fatal": flow.Handler(fatal),
	}.Handle)
}

func main() {}
