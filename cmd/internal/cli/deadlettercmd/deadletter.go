package deadlettercmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/messagecmd"
	"parley/cmd/internal/cli/queuecmd"
	"parley/internal/model/convert"
)

type commands cmdutil.Deps

// Command returns the command "deadletter".
func Command(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("deadletter", "Inspect, resubmit and purge dead letters",
		g.list(), g.search(), g.groups(), g.export(), g.show(), g.resubmit(), g.purge(),
		messagecmd.EditCommand(d, "Resubmit a dead letter with a changed body or properties", convert.DeadLetterPath),
	)
}

// list reads the bodies of those only that it shows.
func (g commands) list() *cobra.Command {
	var from int64
	var most int
	var s cmdutil.DeadLetterFlags
	cmd := &cobra.Command{
		Use:   "list PATH [--from SEQ] [--max N] [--since T] [--until T] [--where CONDITION] [--group G]",
		Short: "List dead letters",
		PreRunE: func(*cobra.Command, []string) error {
			return cmp.Or(cmdutil.Positive("--max", most), s.Read())
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			p := g.Out.MessageRows(cmd, true)
			skipped, err := c.Admin.EachDeadLetter(cmd.Context(), api.DeadLettersRequest{Path: args[0], From: from, Max: most, Filter: s.Filter}, p.Yield)
			if err != nil {
				return err
			}
			g.Out.WarnSkipped(skipped)
			return g.endList(cmd, c, p, args[0])
		}),
	}
	cmd.Flags().Int64Var(&from, "from", 0, "first sequence number to show")
	cmd.Flags().IntVar(&most, "max", 100, "maximum number of dead letters to show")
	s.Flags(cmd)
	s.GroupFlag(cmd)
	return cmd
}

// show prints all of one dead letter, the stack of a guest that panicked included.
func (g commands) show() *cobra.Command {
	var seq int64
	var asCase bool
	var file string
	cmd := &cobra.Command{
		Use:   "show PATH SEQ [--as-case [--config FILE]]",
		Short: "Show a dead letter in full",
		Long: `Show a dead letter in full. With --as-case, print a test case that reproduces its last attempt and the outcome. The case
uses the current state of the session or conversation.`,
		PreRunE: cmdutil.ParseSequenceArg(&seq),
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			m, err := c.Admin.DeadLetter(cmd.Context(), args[0], seq)
			switch {
			case err != nil:
				return err
			case asCase || file != "":
				return g.printAsCase(cmd, c, m.Stored, file)
			}
			return g.Out.WholeMessage(cmd, m)
		}),
	}
	cmd.Flags().BoolVar(&asCase, "as-case", false, "print a case for parley plugin test (see parley docs plugin-tests)")
	cmd.Flags().StringVar(&file, "config", "", "host config file; the queue's plugin in it supplies the case's config, capabilities and limits")
	return cmdutil.MessageIDFlag(cmd)
}

// purge takes a queue and means its dead-letter queue. It deletes all that is there, or what flags choose.
func (g commands) purge() *cobra.Command {
	var s cmdutil.DeadLetterFlags
	cmd := queuecmd.PurgeCommand(cmdutil.Deps(g), "Delete all or selected dead letters of a queue", &s)
	cmd.Use = "purge PATH... [--group G] [--where CONDITION] [--since T] [--until T] [--yes]"
	possible := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error { return cmp.Or(s.Read(), possible(cmd, args)) }
	s.Flags(cmd)
	s.GroupFlag(cmd)
	return cmdutil.Changes(cmd)
}
