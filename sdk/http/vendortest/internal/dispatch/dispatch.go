// Package dispatch is the handler of the plugins that contain several libraries.
package dispatch

import (
	"context"

	"parley/sdk"
)

// Use calls one library, with the mock server at the URL api.
type Use func(ctx context.Context, api string) (string, error)

// Handle runs the Use that the message type names with the URL in the body, and sends its result to the queue out.
func Handle(uses map[string]Use) {
	sdk.Handle(func(u *sdk.Unit) error {
		m := u.Message(0)
		result, err := uses[m.Type()](context.Background(), string(m.Body()))
		if err != nil {
			return err
		}
		return u.Send("out", sdk.Outgoing{Body: []byte(result)})
	})
}
