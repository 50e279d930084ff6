package cli

import (
	"cmp"
	"strconv"

	"github.com/spf13/cobra"

	"parley/api"
)

// command is the group.
func (g deadletterCommands) command() *cobra.Command {
	return group("deadletter", "Inspect, resubmit and purge dead letters",
		g.list(), g.groups(), g.export(), g.show(), g.resubmit(), g.purge(),
		editCommand(deps(g), "Resubmit a dead letter with a changed body or properties", api.DeadLetterPath),
	)
}

// list reads the bodies of those only that it shows.
func (g deadletterCommands) list() *cobra.Command {
	var from int64
	var most int
	var s selection
	cmd := &cobra.Command{
		Use:   "list PATH [--from SEQ] [--max N] [--since T] [--until T] [--where CONDITION] [--group G]",
		Short: "List dead letters",
		Args:  exactly("PATH"),
		PreRunE: func(*cobra.Command, []string) error {
			return cmp.Or(positive("--max", most), s.read())
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			p := g.out.messageRows(cmd, true)
			skipped, err := c.Admin.EachDeadLetter(cmd.Context(), api.DeadLettersRequest{Path: args[0], From: from, Max: most, Filter: s.filter}, p.yield)
			if err != nil {
				return err
			}
			g.out.warnSkipped(skipped)
			return p.end("no dead letters on " + args[0])
		}),
	}
	cmd.Flags().Int64Var(&from, "from", 0, "first sequence number to show")
	cmd.Flags().IntVar(&most, "max", 100, "maximum number of dead letters to show")
	s.flags(cmd)
	s.groupFlag(cmd)
	return cmd
}

// show prints all of one dead letter, the stack of a guest that panicked included.
func (g deadletterCommands) show() *cobra.Command {
	var seq int64
	var asCase bool
	var file string
	cmd := &cobra.Command{
		Use:   "show PATH SEQ [--as-case [--config FILE]]",
		Short: "Show a dead letter in full",
		Long: `Show a dead letter in full. With --as-case, print a test case that reproduces its last attempt and the outcome. The case
uses the current state of the session or conversation.`,
		Args:    exactly("PATH", "SEQ"),
		PreRunE: readSequence(&seq),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			m, err := c.Admin.DeadLetter(cmd.Context(), args[0], seq)
			switch {
			case err != nil:
				return err
			case asCase || file != "":
				return printAsCase(cmd, c, m.Stored, file)
			}
			return g.out.wholeMessage(cmd, m)
		}),
	}
	cmd.Flags().BoolVar(&asCase, "as-case", false, "print a case for parley plugin test (see parley docs plugin-tests)")
	cmd.Flags().StringVar(&file, "config", "", "host config file; the queue's plugin in it supplies the case's config, capabilities and limits")
	return cmd
}

// sequences reads the sequence numbers that a command line ends with.
func sequences(args []string) ([]int64, error) {
	seqs := make([]int64, len(args))
	for i, text := range args {
		var err error
		if seqs[i], err = sequence(text); err != nil {
			return nil, err
		}
	}
	return seqs, nil
}

// sequence reads a sequence number.
func sequence(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil || n < 0 {
		return 0, usage("a sequence number must be a whole number, got %q", text)
	}
	return n, nil
}
