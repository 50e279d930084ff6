// Command batch fails every unit while the config value outage is set. Otherwise it sends each body to the queue out, with the size of its unit.
package main

import (
	"errors"
	"fmt"
	"slices"

	"parley/sdk"
)

func init() {
	sdk.Handle(func(u *sdk.Unit) error {
		if u.Config("outage") != "" {
			return errors.New("an outage")
		}
		messages := slices.Collect(u.Messages())
		for _, m := range messages {
			if err := u.Send("out", sdk.Outgoing{Body: fmt.Appendf(nil, "%s/%d", m.Body(), len(messages))}); err != nil {
				return err
			}
		}
		return nil
	})
}

func main() {}
