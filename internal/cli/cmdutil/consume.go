package cmdutil

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/client"
	"parley/internal/cli/term"
)

// PrintAndSettle receives messages, prints them, and then settles them with s. Nobody knows how much was seen of output that
// could not be written, so then the whole batch is released.
func PrintAndSettle(c *term.Console, cmd *cobra.Command, conn *Connection, req api.ReceiveRequest, s api.Settlement) error {
	p := c.MessageRows(cmd, api.IsDeadLetterPath(req.Path))
	p.Settling(s.Action)
	err := conn.Client.Consume(cmd.Context(), req, s, func(messages []api.Message) error {
		for _, m := range messages {
			p.Message(m)
		}
		if err := p.Flush(); err != nil {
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
	return p.End("no messages on " + req.Path)
}
