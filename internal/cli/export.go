package cli

import (
	"github.com/spf13/cobra"

	"parley/api"
)

// export writes whole dead letters, whatever their number: only a page of them is in memory.
func (g deadletterCommands) export() *cobra.Command {
	var s selection
	cmd := &cobra.Command{
		Use:   "export PATH [--since T] [--until T] [--where CONDITION] [--group G]",
		Short: "Export dead letters in full as NDJSON",
		Long: `Export dead letters in full as NDJSON (one JSON object per line), regardless of --output. They are not removed.

The format is that of deadletter list -o json. To send the lines as new messages, run parley send QUEUE --from-ndjson
FILE.`,
		Args:    exactly("PATH"),
		PreRunE: func(*cobra.Command, []string) error { return s.read() },
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			far := g.out.progress("writing the dead letters of "+args[0], 0)
			defer far.end()
			w := buffered(cmd.OutOrStdout())
			var writeErr error
			skipped, err := c.Admin.EachDeadLetter(cmd.Context(), api.DeadLettersRequest{Path: args[0], Filter: s.filter}, func(m api.Message) bool {
				writeErr = writeJSON(w, m)
				return writeErr == nil
			})
			if writeErr == nil {
				writeErr = w.Flush()
			}
			if err != nil {
				return err
			}
			far.end()
			g.out.warnSkipped(skipped)
			return writeErr
		}),
	}
	s.flags(cmd)
	s.groupFlag(cmd)
	return cmd
}
