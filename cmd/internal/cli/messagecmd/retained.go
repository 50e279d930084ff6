package messagecmd

import (
	"cmp"
	"context"
	"errors"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// peekRetained prints up to most retained messages of a queue, or of its conversation with that handle.
func (g commands) peekRetained(cmd *cobra.Command, c *cmdutil.Link, queue, handle string, most int) error {
	if convert.IsDeadLetterPath(queue) {
		return cmdutil.Usagef("a dead-letter queue retains nothing: leave out --retained, or name the queue itself")
	}
	p := g.Out.Rows(cmd, append([]string{"CONVERSATION"}, term.RetainedColumns...)...)
	var readErr error
	err := c.Admin.EachEndpoint(cmd.Context(), api.EndpointFilter{Queue: queue}, func(side api.Endpoint) bool {
		hasEnded := side.ConversationGroupID == ""
		if hasEnded || handle != "" && handle != side.ConversationHandle {
			return true
		}
		rows, err := c.Admin.RetainedMessages(cmd.Context(), side.ConversationHandle)
		if !errors.Is(err, broker.ErrUnknownConversation) { // else it has just ended
			readErr = err
		}
		for _, row := range rows[:min(len(rows), most)] {
			p.Row(row, append([]any{side.ConversationHandle}, term.RetainedCells(&row)...)...)
		}
		most -= len(rows)
		return readErr == nil && most > 0
	})
	if err = cmp.Or(readErr, err); err != nil {
		return err
	}
	return p.End("no retained messages on " + queue)
}

// retainedHint is "" unless the queue retains messages, which a peek does not list.
func retainedHint(ctx context.Context, c *cmdutil.Link, path string) string {
	if convert.IsDeadLetterPath(path) {
		return ""
	}
	q, err := c.Admin.Queue(ctx, path)
	if err != nil || q.Counts.Retained == 0 {
		return ""
	}
	return " that wait; --retained shows its " + english.Plural(q.Counts.Retained, "retained message")
}
