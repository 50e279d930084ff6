package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/client"
)

// printAndSettle receives messages, prints them, and then settles them with s. Nobody knows how much was seen of output that
// could not be written, so then the whole batch is released.
func (c *console) printAndSettle(cmd *cobra.Command, conn *connection, req api.ReceiveRequest, s api.Settlement) error {
	p := c.messageRows(cmd, api.IsDeadLetterPath(req.Path))
	p.settling(s.Action)
	err := conn.Client.Consume(cmd.Context(), req, s, func(messages []api.Message) error {
		for _, m := range messages {
			p.message(m)
		}
		if err := p.flush(); err != nil {
			return fmt.Errorf("the output cannot be written: %w", err)
		}
		return nil
	})
	var released *client.ReleasedError
	if errors.As(err, &released) { // not wrapped: a closed pipe would otherwise end the command silently
		return fmt.Errorf("the output cannot be written, so the messages were released to %s: %v", released.Path, errors.Unwrap(released.Err))
	}
	if err != nil {
		return err
	}
	return p.end("no messages on " + req.Path)
}
