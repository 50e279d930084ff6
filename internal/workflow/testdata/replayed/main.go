// Command replayed reads the time and draws numbers outside its steps, and reports whether a replay has got the same.
package main

import (
	"fmt"
	oldrand "math/rand"
	"math/rand/v2"
	"time"

	"parley/sdk/flow"
)

func init() { flow.Handle(compare) }

func main() {}

func compare(w *flow.Workflow, _ any) (string, error) {
	began := time.Now()
	drawn := fmt.Sprint(began.UnixNano(), rand.Int64(), oldrand.Int())
	first, _ := flow.Step(w, "keep", func(*flow.Context) (string, error) { return drawn, nil })
	_, _ = flow.Signal[string](w, "go", time.Hour)
	return fmt.Sprint(first == drawn, time.Since(began) == w.Now().Sub(began)), nil
}
