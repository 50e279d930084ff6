package deadlettercmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/text/english"
)

// BulkCommand returns the command "bulk".
func BulkCommand(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("bulk", "Resubmit or purge dead letters across queues, and watch the progress",
		g.startBulk("resubmit", "Resubmit the dead letters that a search finds"), g.startBulk("purge", "Delete the dead letters that a search finds"), g.listBulk(),
		g.oneBulk("show", "Show the progress of a bulk action", false),
		cmdutil.Changes(g.oneBulk("cancel", "Stop a bulk action, wherever it runs", true)), cmdutil.Changes(cmdutil.WithHistoryFlag(g.resumeBulk())),
	)
}

func (g commands) startBulk(verb, short string) *cobra.Command {
	s := searchFlags{wholeWords: true}
	var all bool
	var limit cmdutil.RateFlag
	sure, purge := cmdutil.Confirmation{Out: g.Out}, verb == "purge"
	cmd := &cobra.Command{
		Use:   verb + " [PATH] [--text TEXT [--bodies]] [--since T] [--until T] [--where CONDITION] [--group G] [--all] [--yes]",
		Short: short,
		Long: short + `, in all queues or in one. Preview them with parley deadletter search.
--text takes only whole words, so cust-42 leaves cust-420; '*cust-42*' takes both.

The work runs for as long as this command does. Its progress is in Redis, so the console and parley bulk can watch, cancel and resume it
from anywhere. Messages that fail after it has started are left alone.`,
		PreRunE: func(_ *cobra.Command, args []string) error {
			if err := cmp.Or(s.read(args), sure.Require(verb+"s multiple dead letters")); err != nil {
				return err
			}
			return cmdutil.RequireAll(api.BulkRequest{Queue: s.queue, Filter: s.Filter, All: all})
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			found, err := g.find(cmd, c, &s)
			if err != nil {
				return err
			}
			req := api.BulkRequest{Purge: purge, Queue: s.queue, Filter: found.Filter, Rate: limit.PerSecond, Expected: found.Matched, All: all}
			if !purge {
				req.Expected -= found.Edited
			}
			if req.Expected > 0 {
				if err := sure.Ask("%ss %s of %s", verb, english.Plural(req.Expected, "dead letter"), english.Plural(len(found.ByPath), "queue")); err != nil {
					return err
				}
			}
			return cmdutil.RunBulk(g.Out, cmd, c.Admin.StartBulkAction, req)
		}),
	}
	s.add(cmd)
	cmdutil.AllFlag(cmd, &all)
	if sure.Flag(cmd); !purge {
		cmd.Flags().Var(&limit, "rate", "rate limit, such as 50/s or 100/m (default: unlimited)")
	}
	return cmdutil.Changes(cmd)
}

func (g commands) resumeBulk() *cobra.Command {
	return &cobra.Command{
		Use: "resume ID", Short: "Continue a cancelled or interrupted bulk action",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			return cmdutil.RunBulk(g.Out, cmd, c.Admin.ResumeBulkAction, args[0])
		}),
	}
}

func (g commands) oneBulk(verb, short string, cancels bool) *cobra.Command {
	return &cobra.Command{
		Use: verb + " ID", Short: short,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			do := c.Admin.BulkAction
			if cancels {
				do = c.Admin.CancelBulkAction
			}
			action, err := do(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return cmdutil.PrintBulk(g.Out, cmd, action)
		}),
	}
}

func (g commands) listBulk() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List recent bulk actions, newest first",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			actions, err := c.Admin.BulkActions(cmd.Context())
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "ID", "ACTION", "STATUS", "DONE", "TOTAL", "REJECTED", "STARTED", "BY")
			for _, a := range actions {
				p.Row(a, a.ID, a.Action, a.Status, a.Done, a.Total, a.Rejected, a.Began, a.Client)
			}
			return p.End("no bulk actions in the past week")
		}),
	}
}
