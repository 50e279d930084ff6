// Command digest runs package digest in the sandbox.
package main

import (
	"parley/bench/digest"
	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	for m := range u.Messages() {
		if err := digest.Of(m.Body()); err != nil {
			return err
		}
	}
	return nil
}
