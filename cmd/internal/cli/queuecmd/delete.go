package queuecmd

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// PurgeCommand builds both purge commands. With deadLetters, an argument means its dead-letter queue.
func PurgeCommand(d cmdutil.Deps, short string, deadLetters *cmdutil.DeadLetterFlags) *cobra.Command {
	sure := cmdutil.Confirmation{Out: d.Out}
	cmd := &cobra.Command{
		Use:   "purge PATH... [--yes]",
		Short: short,
		Long: short + `.

Counts the messages and asks for confirmation, unless --yes is given. Locked messages, and messages that arrive after
the count, are kept. So are deferred messages and the state of sessions. An event records who ran the command.

Readers go on receiving meanwhile, so a handler may get a session's later messages after earlier ones were purged.
To prevent that, first run parley queue disable QUEUE --what receive.`,
		PreRunE: func(_ *cobra.Command, args []string) error {
			what := "all messages"
			if deadLetters != nil && deadLetters.Given() {
				what = "the chosen dead letters"
			} else if deadLetters != nil {
				what = "all dead letters"
			}
			return sure.Require("permanently deletes " + what + " of " + strings.Join(args, ", "))
		},
		RunE: d.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			var filter api.DeadLetterFilter
			if deadLetters != nil {
				filter = deadLetters.Filter
				for i := range args {
					args[i] = convert.DeadLetterPath(args[i])
					c.WarnOfSubscriptions(cmd.Context(), d.Out, args[i])
				}
			}
			// A wrong argument, such as a sequence number, shows that the others may not mean whole queues.
			for _, path := range args[1:] {
				if _, err := c.Admin.PlanPurge(cmd.Context(), api.PurgeRequest{Path: path, Filter: filter}); err != nil {
					return fmt.Errorf("%w; nothing was purged, and parley message delete PATH SEQ deletes one message", err)
				}
			}
			return d.Out.Each(cmd, term.Tally{Noun: "queue", Verb: "purged"}, "path", "purged", args, func(path string) (any, any, error) {
				purged, err := purge(cmd.Context(), c, &sure, api.PurgeRequest{Path: path, Filter: filter})
				purged.Queue, purged.Path = broker.ParsePath(path).Entity, path // as the user spelled it
				if purged.Cancelling > 0 {
					d.Out.Warn(fmt.Sprintf("%s left in %s: a workflow stays until a host of its queue has cancelled its children. Start one, or delete the queue",
						english.Plural(purged.Cancelling, "job"), purged.Queue))
				}
				warnOfWhatIsLeft(d.Out, &purged)
				return purged, purged.Purged, err
			})
		}),
	}
	sure.Flag(cmd)
	return cmd
}

func warnOfWhatIsLeft(out *term.Console, purged *api.Purged) {
	if purged.Deferred > 0 {
		out.Warn(fmt.Sprintf("%s left in %s: parley peek lists them, and parley message delete deletes one", english.Plural(purged.Deferred, "deferred message"), purged.Queue))
	}
	if purged.SessionsWithState > 0 {
		out.Warn(fmt.Sprintf("the state of %s is left in %s: parley session list shows them, and parley session state clear deletes the state of one",
			english.Plural(purged.SessionsWithState, "session"), purged.Queue))
	}
}

// purge plans, asks for confirmation and executes.
func purge(ctx context.Context, c *cmdutil.Link, sure *cmdutil.Confirmation, req api.PurgeRequest) (api.Purged, error) {
	plan, err := c.Admin.PlanPurge(ctx, req)
	sure.Out.WarnSkipped(plan.Skipped)
	if err != nil || plan.Messages == 0 && !req.Filter.IsZero() {
		return api.Purged{}, err
	}
	what := english.Plural(plan.Messages, "message") + " of " + plan.Path
	if !req.Filter.IsZero() {
		what = english.Plural(plan.Messages, "dead letter") + " of " + plan.Path
	}
	warnOfSkippedUndo(ctx, c, sure.Out, plan.Path)
	sure.Out.WarnAll(plan.Warning)
	if err := sure.Ask("permanently deletes %s", what); err != nil {
		return api.Purged{}, err
	}
	defer sure.Out.Progress("deleting "+what, 0).End()
	return c.Admin.Purge(ctx, plan)
}

// warnOfSkippedUndo says nothing if the jobs cannot be listed, as on a queue without any.
func warnOfSkippedUndo(ctx context.Context, c *cmdutil.Link, out *term.Console, path string) {
	target := broker.ParsePath(path)
	statuses := []broker.JobStatus{broker.JobWaiting, broker.JobQueued, broker.JobRetrying, broker.JobRunning}
	if target.Sub != broker.SubNone {
		statuses = []broker.JobStatus{broker.JobFailed}
	}
	hasBegun := func(job api.Job) bool {
		return job.Stored.Version != "" && (job.Stored.DeadLettered || !job.Status.Done())
	}
	for _, status := range statuses {
		if page, _ := c.Admin.Jobs(ctx, api.JobsRequest{Queue: target.Entity, Status: status, Max: model.MaxJobPage}); slices.ContainsFunc(page.Jobs, hasBegun) {
			out.Warn(fmt.Sprintf("%s has half-run workflows, and this skips their undo steps; parley job cancel runs them", path))
			return
		}
	}
}

// remove is the command delete, a word that Go keeps for itself.
func (g commands) remove() *cobra.Command {
	sure := cmdutil.Confirmation{Out: g.Out}
	var force bool
	cmd := &cobra.Command{
		Use:   "delete QUEUE... [--yes] [--force]",
		Short: "Delete a queue with its sub-queues and all their messages",
		Long: `Delete a queue with its sub-queues and all their messages.

Counts the messages and asks for confirmation, unless --yes is given. If messages arrive before you confirm, nothing is
deleted. Deleting a queue that has readers requires --force. A running host does not recreate the queue; applying a file
that defines it does. An event records who ran the command.

Tokens lose its exact name, and one that names nothing else is revoked.`,
		PreRunE: func(_ *cobra.Command, args []string) error {
			return sure.Require("permanently deletes queue " + strings.Join(args, ", ") + " with all its messages")
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			return g.Out.Each(cmd, term.Tally{Noun: "queue", Verb: "deleted"}, "queue", "status", args, func(name string) (any, any, error) {
				plan, err := c.Admin.PlanDeleteQueue(cmd.Context(), api.DeleteQueueRequest{Name: name, Force: force, IncludeNewMessages: sure.Yes})
				if err == nil && !plan.Missing {
					warnOfSkippedUndo(cmd.Context(), c, g.Out, name)
					err = sure.Ask("permanently deletes queue %s and its %s", name, english.Plural(plan.Messages, "message"))
				}
				if err != nil {
					return nil, nil, err
				}
				deleted, err := c.Admin.DeleteQueue(cmd.Context(), plan)
				return deleted, deleted.Status, err
			})
		}),
	}
	sure.Flag(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "delete even if a host serves the queue or a receiver holds locks on its messages")
	return cmd
}
