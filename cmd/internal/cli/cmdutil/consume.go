package cmdutil

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/term"
	"parley/internal/model/consume"
	"parley/internal/model/convert"
	"parley/internal/server/remote"
)

// PrintAndSettle receives messages, prints them, and then settles them with s. Nobody knows how much was seen of output that
// could not be written, so then the whole batch is released.
func PrintAndSettle(c *term.Console, cmd *cobra.Command, conn *Link, req api.ReceiveRequest, s api.Settlement) error {
	p := c.MessageRows(cmd, convert.IsDeadLetterPath(req.Path))
	p.Settling(s.Action)
	received := false
	consumer := consume.Consumer{
		SettleAll: conn.Admin.SettleAll,
		Receive: func(ctx context.Context, req api.ReceiveRequest) (batch []api.Message, _ error) {
			err := conn.Admin.Receive(ctx, req, func(messages []api.Message) error {
				batch = messages
				return nil
			})
			return batch, err
		},
		Use: func(messages []api.Message) error {
			received = true
			for _, m := range messages {
				p.Message(m)
			}
			if err := p.Flush(); err != nil {
				return fmt.Errorf("the output cannot be written: %w", err)
			}
			return nil
		},
		Released: func(err error) error { // not wrapped: a closed pipe would otherwise end the command silently
			return fmt.Errorf("the output cannot be written, so the messages were released to %s: %v", req.Path, errors.Unwrap(err))
		},
	}
	if isRemote := conn.Redis == nil; isRemote {
		consumer.BatchSize = remote.MaxReceived
	}
	if err := consumer.Run(cmd.Context(), req, s); err != nil {
		return err
	}
	if received || p.JSON {
		return p.End("")
	}
	return p.End(nothingReceived(cmd.Context(), conn, req.Path))
}

// nothingReceived is the line for an empty result. A throttled queue must not look empty.
func nothingReceived(ctx context.Context, conn *Link, path string) string {
	if !convert.IsDeadLetterPath(path) {
		q, err := conn.Admin.Queue(ctx, broker.ParsePath(path).Entity) // the role listen may not ask
		if limits := q.DeliveryLimits(); err == nil && limits != "" && q.Counts.Ready > 0 {
			return fmt.Sprintf("no messages received from %s: %d ready, but deliveries are limited to %s; --wait waits for the next", path, q.Counts.Ready, limits)
		}
	}
	return "no messages on " + path
}
