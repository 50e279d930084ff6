package deadlettercmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/text/english"
)

// endList ends a list of the dead letters of path, and names its transfer dead letters and those of a topic's subscriptions, which the list leaves out.
func (g commands) endList(cmd *cobra.Command, c *cmdutil.Link, list interface{ End(empty string) error }, path string) error {
	err := list.End("no dead letters on " + path)
	queue := broker.ParsePath(path).Entity
	transfers := broker.FormatTransferDeadLetterPath(queue)
	if err != nil || broker.ParsePath(path) == broker.ParsePath(transfers) {
		return err
	}
	c.WarnOfSubscriptions(cmd.Context(), g.Out, queue)
	if q, err := c.Admin.Queue(cmd.Context(), queue); err == nil && q.Counts.TransferDeadLetter > 0 { // the list is right without this note
		g.Out.Warn(fmt.Sprintf("%s has %s, from sends that did not arrive: %s",
			queue, english.Plural(q.Counts.TransferDeadLetter, "transfer dead letter"), english.Command("deadletter list %s", transfers)))
	}
	return nil
}
