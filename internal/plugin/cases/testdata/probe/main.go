// Command probe does what the first word of a message says, so that cases can show every effect.
package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	for m := range u.Messages() {
		if m.Kind() != sdk.Application {
			u.Log(sdk.Info, "kind "+string(m.Kind())+" at "+u.Now().UTC().Format(time.RFC3339)+" "+m.Property("parley.planned"))
			continue
		}
		what, rest, _ := strings.Cut(string(m.Body()), " ")
		if err := do(u, m, what, rest); err != nil {
			return err
		}
	}
	return nil
}

func do(u *sdk.Unit, m sdk.Message, what, rest string) error {
	c := m.Conversation()
	switch what {
	case "begin":
		d, err := u.Begin(sdk.Dialog{From: "//t/Me", To: "//t/You", Lifetime: time.Hour})
		if err != nil {
			return err
		}
		return d.Send(sdk.Outgoing{Type: "//t/Ask", Body: []byte(rest)})
	case "job":
		return errors.Join(u.Progress([]byte(`{"done":1}`)), u.Output([]byte(rest)), u.SetResult([]byte(rest)))
	case "end":
		return c.EndWithError(5, rest)
	case "timer":
		d, err := time.ParseDuration(rest)
		if err != nil {
			return err
		}
		return c.Timer(d)
	case "cron":
		return c.TimerCron(rest, "Europe/Stockholm")
	case "put":
		key, value, _ := strings.Cut(rest, "=")
		return u.Put(key, []byte(value))
	case "delete":
		return u.Delete(rest)
	case "send":
		err := u.Send(rest, sdk.Outgoing{Body: m.Body(), Session: m.Session()})
		if err != nil {
			u.Log(sdk.Warn, err.Error())
		}
		return nil
	case "random":
		var b [4]byte
		_, err := rand.Read(b[:])
		u.Log(sdk.Info, fmt.Sprintf("%x", b))
		return err
	case "print":
		fmt.Fprintln(os.Stderr, rest)
		return nil
	case "later":
		return sdk.RetryAfter(errors.New("not now"), time.Minute)
	case "tell":
		u.Log(sdk.Info, fmt.Sprintf("%s %s %d %d %s %s %d", m.ID(), m.Type(), m.Sequence(), m.DeliveryCount(), m.Contract(), m.Property("k"), m.Attempt()))
		return nil
	case "panic":
		panic(rest)
	}
	return sdk.DeadLetter("Unknown", what)
}
