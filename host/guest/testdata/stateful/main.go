// Command stateful keeps state between attempts. Each error has the number of attempts that its instance has made.
package main

import (
	"fmt"
	"os"

	"parley/sdk"
)

var (
	attempts  int
	hasFailed bool
	table     []byte
)

func init() {
	sdk.Handle(sdk.ByType{"*": func(_ *sdk.Unit, m sdk.Message) error {
		attempts++
		switch string(m.Body()) {
		case "load":
			if table == nil {
				table = make([]byte, 80<<20)
			}
		case "fail":
			hasFailed = true
			return fmt.Errorf("attempt %d failed", attempts)
		case "panic":
			panic("on purpose")
		case "exit":
			os.Exit(1)
		case "reject":
			return sdk.DeadLetter("Invalid", "")
		case "reject if spoiled":
			if hasFailed {
				return sdk.DeadLetter("Invalid", "")
			}
		}
		return nil
	}}.Handle)
}

func main() {}
