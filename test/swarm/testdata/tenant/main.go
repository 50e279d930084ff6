// Command tenant answers each message under its id, with the length of its secret.
package main

import (
	"strconv"

	"parley/sdk"
)

func init() {
	sdk.Handle(func(u *sdk.Unit) error {
		secret, _ := u.Secret("TOKEN") // Redis may have lost it
		for m := range u.Messages() {
			if err := u.Send("answers", sdk.Outgoing{ID: m.ID(), Body: []byte(strconv.Itoa(len(secret)))}); err != nil {
				return err
			}
		}
		return nil
	})
}

func main() {}
