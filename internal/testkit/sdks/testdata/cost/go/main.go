// Command go is the handler of the cost table in Go. A message without a body is nothing to do.
package main

import (
	"strconv"

	"parley/internal/testkit/sdks/testdata/cost/go/triage"
	"parley/sdk"
)

func init() { sdk.Handle(handle) }

func main() {}

func handle(u *sdk.Unit) error {
	body := u.Message(0).Body()
	if len(body) == 0 {
		return nil
	}
	return u.Send("own", sdk.Outgoing{Body: strconv.AppendUint(nil, uint64(triage.Strings(body)), 10)})
}
