// Command acts is a plugin for tests: the body of a message says what its handler does.
package main

import (
	"errors"
	"strings"
	"time"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

var kept [][]byte

func handle(u *sdk.Unit) error {
	for m := range u.Messages() {
		if err := next(u, m, string(m.Body())); err != nil {
			return err
		}
	}
	return nil
}

// next does what a body says.
func next(u *sdk.Unit, m sdk.Message, body string) error {
	act, rest, _ := strings.Cut(body, " ")
	return do(u, m, act, rest)
}

func do(u *sdk.Unit, m sdk.Message, act, rest string) error {
	switch act {
	case "error":
		return errors.New("the body says so")
	case "once": // fails the first time
		if m.Delivery() == 1 && m.Property("parley.resubmitted") == "" {
			return errors.New("not yet")
		}
		return next(u, m, rest)
	case "twice":
		if m.Delivery() <= 2 {
			return errors.New("not yet")
		}
		return next(u, m, rest)
	case "wanted": // only once it was resubmitted
		if m.Property("parley.resubmitted") == "" {
			return sdk.DeadLetter("Unwanted", "not yet")
		}
		return next(u, m, rest)
	case "panic":
		panic("the body says so")
	case "loop":
		for {
			kept = kept[:0]
		}
	case "fill":
		for {
			kept = append(kept, make([]byte, 1<<20))
		}
	case "flood":
		for {
			if err := u.Send("sink", sdk.Outgoing{}); err != nil {
				return err
			}
		}
	case "dead":
		return sdk.DeadLetter("Unwanted", "the body says so")
	case "postpone":
		return sdk.Postpone(time.Hour)
	case "single":
		return m.DeadLetter("Unwanted", "the body says so")
	case "defer":
		return m.Defer()
	case "sleep":
		d, err := time.ParseDuration(rest)
		u.Log(sdk.Info, "it sleeps")
		time.Sleep(d)
		return err
	case "log":
		defer u.Span("look up")()
		u.Log(sdk.Info, rest)
	case "send": // QUEUE BODY
		queue, body, _ := strings.Cut(rest, " ")
		return u.Send(queue, sdk.Outgoing{Body: []byte(body)})
	case "ask": // SERVICE BODY, from the service front
		service, body, _ := strings.Cut(rest, " ")
		c, err := u.Begin(sdk.Dialog{From: "front", To: service})
		if err != nil {
			return err
		}
		return c.Send(sdk.Outgoing{Body: []byte(body)})
	case "timer":
		return m.Conversation().Timer(time.Millisecond)
	case "later": // sets a timer, and does the rest now
		if err := m.Conversation().Timer(time.Millisecond); err != nil {
			return err
		}
		return next(u, m, rest)
	case "repeat":
		return m.Conversation().TimerCron("@every 1s", "")
	case "end":
		return m.Conversation().End()
	case "refuse":
		return m.Conversation().EndWithError(1, "the body says so")
	}
	return nil
}
