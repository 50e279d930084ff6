// Command flaky links net/http, and fails the first attempt of each message of the type fail.
package main

import (
	"errors"
	"net/http"

	"parley/sdk"
	_ "parley/sdk/http"
)

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	switch m := u.Message(0); {
	case m.Type() == "fail" && m.Attempt() == 1:
		return errors.New("the first attempt fails")
	case m.Type() == "call": // never sent; it keeps the client in the module
		response, err := http.Get(string(m.Body()))
		if err != nil {
			return err
		}
		return response.Body.Close()
	}
	return nil
}
