package main

import (
	"errors"
	"strings"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

// detour pays and books. In between, version B makes calls that the others lack, as its input says.
func detour(w *flow.Workflow, how string) (string, error) {
	send := func(name string) {
		_, _ = flow.Step(w, name, func(s *flow.Context) (any, error) {
			return nil, s.Unit().Send("out", sdk.Outgoing{ID: how + " " + name + " " + version()})
		})
	}
	send("pay")
	awaitChild := func() (string, error) { return "", nil }
	if input, isParent := strings.CutPrefix(how, "parent "); isParent {
		awaitChild = flow.Child[string](w, "child", "in", "detour "+input, flow.AwaitRetry).Wait
	}
	if version() == "B" {
		w.Undo("unscreen", func(*flow.Context) error { return nil })
		_, _ = flow.Step(w, "screen", func(s *flow.Context) (any, error) {
			switch {
			case how == "completed", how == "flaky" && s.Unit().Message(0).DeliveryCount() > 1:
				return nil, nil
			case how == "parked":
				return nil, sdk.DeadLetter("Bug", "in version B")
			case how == "unstorable":
				return strings.Repeat("x", 2<<20), nil
			}
			return nil, sdk.RetryAfter(errors.New("not yet"), time.Hour)
		})
	}
	_, _ = flow.Signal[bool](w, "go", flow.Forever)
	send("book")
	child, err := awaitChild()
	return version() + child, err
}
