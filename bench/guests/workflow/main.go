// Command workflow runs as many empty steps as its input says.
package main

import "parley/sdk/flow"

func init() {
	flow.Handle(func(w *flow.Workflow, steps int) (done int, err error) {
		for done < steps && err == nil {
			done, err = flow.Step(w, "count", func(*flow.Context) (int, error) { return done + 1, nil })
		}
		return done, err
	})
}

func main() {}
