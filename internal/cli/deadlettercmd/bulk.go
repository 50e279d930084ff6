package deadlettercmd

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/internal/cli/cmdutil"
	"parley/internal/english"
)

// BulkCommand returns the command "bulk".
func BulkCommand(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("bulk", "Resubmit or purge dead letters across queues, and watch the progress",
		g.startBulk("resubmit", "Resubmit the dead letters that a search finds"), g.startBulk("purge", "Delete the dead letters that a search finds"), g.listBulk(),
		g.oneBulk("show", "Show the progress of a bulk action", (*admin.Admin).BulkAction),
		g.oneBulk("cancel", "Stop a bulk action, wherever it runs", (*admin.Admin).CancelBulkAction), g.resumeBulk(),
	)
}

func (g commands) startBulk(verb, short string) *cobra.Command {
	var s searchFlags
	var limit rate
	sure, purge := cmdutil.Confirmation{Out: g.Out}, verb == "purge"
	cmd := &cobra.Command{
		Use:   verb + " [PATH] [--text TEXT [--bodies]] [--since T] [--until T] [--where CONDITION] [--group G] [--yes]",
		Short: short,
		Long: short + `, in all queues or in one. Preview them with parley deadletter search.

The work runs in this process. Its progress is in Redis, so the console and parley bulk can watch, cancel and resume it
from anywhere. Messages that fail after it has started are left alone.`,
		PreRunE: func(_ *cobra.Command, args []string) error {
			return cmp.Or(s.read(args), sure.Require(verb+"s multiple dead letters"))
		},
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, _ []string) error {
			found, err := g.find(cmd, c, &s)
			if err != nil {
				return err
			}
			req := api.BulkRequest{Purge: purge, Queue: s.queue, Filter: found.Filter, Rate: limit.n, Expected: found.Matched}
			if !purge {
				req.Expected -= found.Edited
			}
			if req.Expected > 0 {
				if err := sure.Ask("%ss %s of %s", verb, english.Plural(req.Expected, "dead letter"), english.Plural(len(found.ByPath), "queue")); err != nil {
					return err
				}
			}
			return g.runBulk(cmd)(c.Admin.StartBulkAction(cmd.Context(), req))
		}),
	}
	s.add(cmd)
	if sure.Flag(cmd); !purge {
		cmd.Flags().Var(&limit, "rate", "rate limit, such as 50/s or 100/m (default: unlimited)")
	}
	return cmd
}

func (g commands) resumeBulk() *cobra.Command {
	return &cobra.Command{
		Use: "resume ID", Short: "Continue a cancelled or interrupted bulk action", Args: cmdutil.Exactly("ID"),
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			return g.runBulk(cmd)(c.Admin.ResumeBulkAction(cmd.Context(), args[0]))
		}),
	}
}

// runBulk returns what runs a started action in the foreground. That fails unless the action finishes without errors.
func (g commands) runBulk(cmd *cobra.Command) func(api.BulkAction, func(context.Context) api.BulkAction, error) error {
	return func(action api.BulkAction, run func(context.Context) api.BulkAction, err error) error {
		if err != nil {
			return err
		}
		progress := g.Out.Progress("running the bulk action "+action.ID, 0)
		action = run(cmd.Context())
		progress.End()
		writeErr := g.printBulk(cmd, action)
		switch {
		case action.Status == api.BulkRunning:
			return fmt.Errorf("bulk action %s is running elsewhere; if that process has died, resume it in 15 s", action.ID)
		case action.Status != api.BulkFinished:
			return fmt.Errorf("%w; continue with parley bulk resume %s", api.ErrInterrupted, action.ID)
		case len(action.Errors) > 0:
			return fmt.Errorf("bulk action %s finished with errors, first: %s", action.ID, action.Errors[0])
		}
		return writeErr
	}
}

func (g commands) oneBulk(verb, short string, do func(*admin.Admin, context.Context, string) (api.BulkAction, error)) *cobra.Command {
	return &cobra.Command{
		Use: verb + " ID", Short: short, Args: cmdutil.Exactly("ID"),
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			action, err := do(c.Admin, cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return g.printBulk(cmd, action)
		}),
	}
}

func (g commands) printBulk(cmd *cobra.Command, a api.BulkAction) error {
	pairs := []any{
		"id", a.ID, "action", strings.TrimSpace(a.Action + " " + a.Rate), "queue", cmp.Or(a.Queue, "(several)"), "status", a.Status, "started", a.Began, "by", a.Client,
		"done", fmt.Sprintf("%d of %d", a.Done, a.Total), "already gone", a.Gone, "rejected", a.Rejected,
	}
	for _, text := range a.Errors {
		pairs = append(pairs, "error", text)
	}
	return g.Out.Object(cmd, a, pairs...)
}

func (g commands) listBulk() *cobra.Command {
	return &cobra.Command{
		Use: "list", Short: "List recent bulk actions, newest first", Args: cmdutil.Exactly(),
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, _ []string) error {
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
