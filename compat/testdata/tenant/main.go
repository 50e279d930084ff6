// Command tenant sends the config value tier to the queue out, with the secrets that each message names.
package main

import (
	"strings"

	"parley/sdk"
)

func init() {
	sdk.Handle(func(u *sdk.Unit) error {
		values := []string{u.Config("tier")}
		for name := range strings.SplitSeq(string(u.Message(0).Body()), ",") {
			secret, _ := u.Secret(name)
			values = append(values, secret)
		}
		return u.Send("out", sdk.Outgoing{Body: []byte(strings.Join(values, " "))})
	})
}

func main() {}
