// Command clock sends the time that it sees to the queue out.
package main

import (
	"time"

	"parley/sdk"
)

func init() {
	sdk.Handle(func(u *sdk.Unit) error {
		return u.Send("out", sdk.Outgoing{Body: []byte(time.Now().Format(time.RFC3339))})
	})
}

func main() {}
