// Command workflow is a plugin for the SDK of a release. handler.ts does the same, except for the role reader.
package main

import (
	"fmt"
	"os"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

// The test changes the last letter in the module. That renames every step, so no version replays the journals of another.
var marker = []byte("workflow version A")

type input struct {
	Role string `json:"role"`
	N    int    `json:"n"`
}

func init() { flow.Handle(run) }

func main() {}

func run(w *flow.Workflow, in input) (string, error) {
	version := string(marker[len(marker)-1:])
	tell := func(s *flow.Context, what string) error {
		return s.Unit().Send("out", sdk.Outgoing{Body: fmt.Append(nil, what, in.N)})
	}
	first, err := flow.Step(w, "begin "+version, func(s *flow.Context) (string, error) { return fmt.Sprint(version, in.N), tell(s, in.Role) })
	if err != nil {
		return "", err
	}
	switch in.Role {
	case "quick":
		return first, nil
	case "reader":
		return flow.Step(w, "read", func(*flow.Context) (string, error) {
			text, err := os.ReadFile("texts/greeting")
			return string(text), err
		})
	case "sleeper":
		w.Sleep("nap", 5*time.Second)
		return first + " woke " + version, nil
	case "slow":
		word, err := flow.Signal[string](w, "go", time.Hour)
		return first + ":" + word, err
	}
	w.Undo("refund "+version, func(s *flow.Context) error { return tell(s, "refund") })
	children, err := flow.Children[string](w, "part", "flows", []input{{"quick", in.N}, {"slow", in.N}}).Wait()
	if err != nil {
		return "", err
	}
	by, err := flow.Signal[string](w, "approved", flow.Forever)
	if err != nil {
		return "", err
	}
	return flow.Step(w, "close "+version, func(s *flow.Context) (string, error) {
		return fmt.Sprintf("%s %s %s %s %s", first, children[0], children[1], by, version), tell(s, "close")
	})
}
