// Command newplugin is a plugin for Parley: it greets whoever a message names.
package main

import "parley/sdk"

func init() { sdk.Handle(handle) }

func main() {}

// handle gets the messages of one delivery. nil commits: the messages are done, and what was sent is sent. An error rolls back: nothing
// has happened, and the messages come again.
func handle(u *sdk.Unit) error {
	for m := range u.Messages() {
		name := string(m.Body())
		if name == "" {
			return sdk.DeadLetter("NoName", "a greeting needs a name")
		}
		u.Log(sdk.Info, "Hello, "+name+"!")
	}
	return nil
}
