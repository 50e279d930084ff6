// Command witness is a plugin for tests. It says what it got, and fails in the way that the type of a message names.
package main

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"strings"

	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

// long is an error text as no store of ours takes it: characters of two bytes, no UTF-8 in the middle, and a stack of a megabyte.
var long = strings.Repeat("é", 20_000) + "\xff\xfe\x00" + strings.Repeat("at frame\n", 1<<20/9)

func handle(u *sdk.Unit) error {
	for m := range u.Messages() {
		var err error
		switch m.Type() {
		case "order": // one without a quantity cannot be handled; the others are sent on
			if bytes.Contains(m.Body(), []byte("-1")) {
				err = m.DeadLetter("BadQuantity", "")
				break
			}
			err = u.Send("out", sdk.Outgoing{Body: m.Body()})
		case "long error":
			return fmt.Errorf("%s", long)
		case "long reason":
			err = m.DeadLetter(long, long)
		default:
			return fmt.Errorf("%d bytes, SHA-256 %x", len(m.Body()), sha256.Sum256(m.Body()))
		}
		if err != nil {
			return err
		}
	}
	return nil
}
