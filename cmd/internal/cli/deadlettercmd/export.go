package deadlettercmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

// export writes whole dead letters, whatever their number: only a page of them is in memory.
func (g commands) export() *cobra.Command {
	var s cmdutil.DeadLetterFlags
	cmd := &cobra.Command{
		Use:   "export PATH [--since T] [--until T] [--where CONDITION] [--group G]",
		Short: "Export dead letters in full as NDJSON",
		Long: `Export dead letters in full as NDJSON (one JSON object per line), regardless of --output. They are not removed.

The format is that of deadletter list -o json. To send the lines as new messages, run parley send QUEUE --from-ndjson
FILE.`,
		PreRunE: func(*cobra.Command, []string) error { return s.Read() },
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			far := g.Out.Progress("writing the dead letters of "+args[0], 0)
			defer far.End()
			w := term.Buffered(cmd.OutOrStdout())
			var writeErr error
			skipped, err := c.Admin.EachDeadLetter(cmd.Context(), api.DeadLettersRequest{Path: args[0], Filter: s.Filter}, func(m api.Message) bool {
				writeErr = term.WriteJSON(w, m)
				return writeErr == nil
			})
			if writeErr == nil {
				writeErr = w.Flush()
			}
			if err != nil {
				return err
			}
			far.End()
			g.Out.WarnSkipped(skipped)
			c.WarnOfSubscriptions(cmd.Context(), g.Out, args[0])
			return writeErr
		}),
	}
	s.Flags(cmd)
	s.GroupFlag(cmd)
	return cmd
}
