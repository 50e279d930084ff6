// Command dialog is both sides of a request and its reply.
package main

import "parley/sdk"

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	for m := range u.Messages() {
		if err := handleOne(u, m); err != nil {
			return err
		}
	}
	return nil
}

// handleOne leaves the initiator's END to the host, which makes it at the EndDialog.
func handleOne(u *sdk.Unit, m sdk.Message) error {
	switch {
	case m.Queue() == "source":
		if err := m.Reply(sdk.Outgoing{Body: m.Body()}); err != nil {
			return err
		}
		return m.Conversation().End()
	case m.Type() == "start":
		conversation, err := u.Begin(sdk.Dialog{From: "//bench/caller", To: "//bench/work"})
		if err != nil {
			return err
		}
		return conversation.Send(sdk.Outgoing{Body: m.Body()})
	}
	return nil
}
