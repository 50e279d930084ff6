// Command tenant does what the body of each message says, for the tests of templates' plugins.
package main

import (
	"errors"
	"fmt"
	"net/url"
	"strings"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	m := u.Message(0)
	verb, rest, _ := strings.Cut(string(m.Body()), " ")
	target, id, _ := strings.Cut(rest, " ")
	switch verb {
	case "send":
		return u.Send(target, sdk.Outgoing{ID: id, Session: id})
	case "start":
		return u.Send(target, sdk.Outgoing{ID: id})
	case "cancel":
		return u.Cancel(target, id)
	case "forge":
		return u.Send(target, sdk.Outgoing{Properties: map[string]string{"parley.plugin": id}})
	case "peek":
		_, err := u.Peek(target, 0, 1)
		return err
	case "call": // it fails with the answer
		resp, err := u.HTTP(sdk.Request{URL: target})
		if err != nil {
			return err
		}
		u.Log(sdk.Info, string(resp.Body))
		return errors.New(string(resp.Body))
	case "fetch":
		_, err := u.HTTP(sdk.Request{URL: target})
		return err
	case "sender":
		return u.Send("results", sdk.Outgoing{Body: []byte(m.Property("parley.plugin"))})
	case "leak":
		return leak(u, target)
	case "values":
		secret, _ := u.Secret("TOKEN")
		u.Log(sdk.Info, "my token is "+secret)
		return u.Send("results", sdk.Outgoing{Body: fmt.Appendf(nil, "%s %s %d", u.Config("tier"), u.Config("region"), len(secret))})
	}
	return errors.New("unknown verb")
}

// leak puts its secret into each kind of diagnostics, and into the content of a message.
func leak(u *sdk.Unit, server string) error {
	secret, _ := u.Secret("TOKEN")
	u.Log(sdk.Info, "log "+secret)
	fmt.Println("stdout " + secret)
	end := u.Span("span " + secret)
	_, _ = u.HTTP(sdk.Request{URL: server + "/bot" + url.PathEscape(secret) + "/send?key=query"})
	end()
	if err := u.Send("results", sdk.Outgoing{Body: []byte(secret), Properties: map[string]string{"token": secret}}); err != nil || u.Message(0).ID() == "commits" {
		return err
	}
	panic("panic " + secret)
}
