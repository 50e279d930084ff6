// Command tried is a workflow that runs a step, and then does what its input says.
package main

import (
	"errors"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

func init() { flow.Handle(run) }

func main() {}

func run(w *flow.Workflow, then string) (string, error) {
	result, err := flow.Step(w, "first", func(s *flow.Context) (string, error) {
		s.Unit().Log(sdk.Info, "the step runs")
		if then == "fail" {
			return "", errors.New("it fails")
		}
		return "ran", nil
	})
	switch {
	case err != nil:
	case then == "wait":
		w.Sleep("a day", 24*time.Hour)
	case then == "child":
		result, err = flow.Child[string](w, "child", "t-a", "end").Wait()
	}
	return result, err
}
