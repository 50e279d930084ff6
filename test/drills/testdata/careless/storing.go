package main

import (
	"crypto/rand"
	"errors"
	"os"
	"strings"
	"time"

	"parley/sdk"
	"parley/sdk/flow"
)

func times(count int, stage func() error) (err error) {
	for range count {
		err = errors.Join(err, stage())
	}
	return err
}

var sleeper = flow.Handler(func(w *flow.Workflow, _ any) (any, error) {
	_, err := flow.Step(w, "load", func(step *flow.Context) (string, error) {
		return strings.Repeat("x", 1_000_000), step.Unit().Send(step.Unit().Message(0).Queue(), sdk.Outgoing{Body: []byte("{}")})
	})
	w.Sleep("wait", 24*time.Hour)
	return nil, err
})

// store has the habits that keep more and more in Redis. Each attempt causes the next.
func store(u *sdk.Unit) error {
	own, next := u.Message(0).Queue(), sdk.Outgoing{}
	var err error
	habit, target, _ := strings.Cut(os.Getenv("HABIT"), " ")
	shared := sdk.Outgoing{}
	if target == "news" {
		shared.Delay = time.Hour
	}
	switch habit {
	case "sprinkles":
		return times(100, func() error { return u.Send(target, shared) })
	case "lumps":
		shared.Body = make([]byte, 200_000)
		err = u.Send(target, shared)
	case "delays", "postdates":
		err = times(100, func() error { return u.Send(own, sdk.Outgoing{Delay: time.Hour}) })
	case "buries":
		err = u.Message(0).DeadLetter("Bad", strings.Repeat("é", 2500))
	case "hoards":
		err, next.Session = u.Put("cart", make([]byte, 100_000)), rand.Text()
	case "sleeps":
		return sleeper(u, u.Message(0))
	case "signals":
		err = times(100, func() error { return u.Signal(own, rand.Text(), "go", nil) })
	case "spills":
		err = send(u, "spilled", 20)
	case "crumbles":
		err = times(100, func() error { return u.Send("scraps", sdk.Outgoing{Type: strings.Repeat("t", 120)}) })
	default:
		return nil
	}
	return errors.Join(err, u.Send(own, next))
}
