// Command go is the handler of the behaviour suite in Go. Each message says by its type what it wants; other types are sent back.
package main

import (
	"errors"
	"fmt"
	"time"

	"parley/sdk"
	"parley/sdk/abi"
)

func init() { sdk.Handle(handle) }

func main() {}

var kept [][]byte

func handle(u *sdk.Unit) error {
	m := u.Message(0)
	switch m.Type() {
	case "everything":
		return everything(u, m)
	case "facts":
		return facts(u, m)
	case "sort":
		return sort(u)
	case "call":
		return call(u, m)
	case "query":
		return query(u, m)
	case "job":
		return errors.Join(u.Progress([]byte("50")), u.Output([]byte("page 📄")), u.SetResult([]byte(`{"pages":3}`)))
	case "postpone":
		return sdk.Postpone(1500 * time.Millisecond)
	case "refused":
		return u.Send("nowhere", sdk.Outgoing{})
	case "spans":
		spans(u)
		return nil
	case "handled":
		var no abi.Errno
		errors.As(u.Send("nowhere", sdk.Outgoing{}), &no)
		return u.Send("own", sdk.Outgoing{Body: fmt.Append(nil, int(no))})
	case "fail":
		return errors.New("there is no stock")
	case "later":
		return sdk.RetryAfter(errors.New("not yet"), 1500*time.Millisecond)
	case "dead":
		return sdk.DeadLetter("Bad", "it is bad")
	case "crash":
		panic("boom")
	case "spin":
		for {
		}
	case "allocate":
		for {
			kept = append(kept, make([]byte, 1<<20))
		}
	case "flood":
		for {
			if err := u.Send("own", sdk.Outgoing{}); err != nil {
				return err
			}
		}
	}
	return m.Reply(sdk.Outgoing{Type: m.Type(), Properties: m.Properties(), Body: m.Body()})
}

func everything(u *sdk.Unit, m sdk.Message) error {
	left, _, err := u.Get("left")
	c := m.Conversation()
	list := map[string]string{"a": "1", "b": "2"}
	dialog, begun := u.Begin(sdk.Dialog{From: "//shop/Inventory", To: "//shop/Audit", Lifetime: sdk.Forever})
	return errors.Join(
		err, begun,
		u.Put("left", append(left, '!')),
		u.Delete("gone"),
		dialog.Send(sdk.Outgoing{Type: "//shop/Note", Properties: list, Body: []byte("first")}),
		dialog.End(),
		c.Timer(1500*time.Millisecond),
		c.TimerCron("@daily", "Europe/Stockholm"),
		c.CancelTimer(),
		c.MoveTo("g-9"),
		u.Send("triaged", sdk.Outgoing{
			Type: "//t", ID: "m", Session: "s", Properties: list, Body: []byte("second"), Delay: time.Second, TTL: 2 * time.Second,
			Values: map[string]sdk.Value{"qty": sdk.Integer(9)}, Standard: sdk.Standard{Subject: "order"},
		}),
		c.EndWithError(127, "enough"),
	)
}

func facts(u *sdk.Unit, m sdk.Message) error {
	var body struct{ A int }
	if err := m.JSON(&body); err != nil {
		return err
	}
	_, there, err := u.Get("none")
	text := fmt.Sprint(u.Len(), " ", m.ID(), " ", m.Session(), " ", m.Kind(), " ", m.Group(), " ", m.Sequence(), " ", m.MessageSequence(), " ", m.Property("名"), " ",
		u.Config("greeting"), " ", there, " ", body.A, " ", len(u.Traceparent()), " ", u.Now().UnixNano())
	u.Log(sdk.Warn, text)
	return err
}

// call POSTs to the URL in the body, and sends on what came back.
func call(u *sdk.Unit, m sdk.Message) error {
	resp, err := u.HTTP(sdk.Request{Method: "POST", URL: string(m.Body()), Header: sdk.Header{"Idempotency-Key": {m.Key("charge")}}, Body: []byte("ping")})
	if err != nil {
		return err
	}
	if resp.Status != 200 {
		return errors.New("not accepted")
	}
	return u.Send("own", sdk.Outgoing{Type: resp.Header.Get("A-Kind"), Body: resp.Body})
}

func query(u *sdk.Unit, m sdk.Message) error {
	result, err := u.SQL(string(m.Body()), sdk.SQLParam{Data: []byte("é")}, sdk.SQLParam{}, sdk.SQLParam{Data: []byte{}})
	if err != nil {
		return err
	}
	err = u.Send("own", sdk.Outgoing{Body: fmt.Appendf(nil, "%d%d", result.Count, len(result.Columns))})
	for _, row := range result.Rows {
		for _, value := range row {
			if value == nil {
				value = []byte("null")
			}
			err = errors.Join(err, u.Send("own", sdk.Outgoing{Body: value}))
		}
	}
	return err
}

func sort(u *sdk.Unit) error {
	for m := range u.Messages() {
		var err error
		switch string(m.Body()) {
		case "bad":
			err = m.DeadLetter("Bad", "it is bad")
		case "busy":
			err = m.Retry(sdk.RetryAfter(errors.New("it is busy"), 1500*time.Millisecond))
		case "later":
			err = m.Defer()
		default:
			err = u.Send("own", sdk.Outgoing{Body: m.Body()})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func spans(u *sdk.Unit) {
	defer u.Span("outer")()
	aHasBegun, bHasBegun, aHasEnded := make(chan bool), make(chan bool), make(chan bool)
	go func() {
		defer func() { aHasEnded <- recover() != nil }()
		defer u.Span("a")()
		close(aHasBegun)
		<-bHasBegun
		u.Log(sdk.Info, "in a")
		panic("declined")
	}()
	<-aHasBegun
	defer u.Span("b")()
	close(bHasBegun)
	<-aHasEnded
}
