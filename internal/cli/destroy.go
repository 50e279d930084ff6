package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/internal/english"
)

// purge takes the path as it stands: a queue, or a sub-queue of one.
func (g queueCommands) purge() *cobra.Command {
	return purgeCommand(deps(g), "Delete the messages of a queue, or of a dead-letter queue", nil)
}

// purge takes a queue and means its dead-letter queue. It deletes all that is there, or what flags choose.
func (g deadletterCommands) purge() *cobra.Command {
	var s selection
	cmd := purgeCommand(deps(g), "Delete all or selected dead letters of a queue", &s)
	cmd.Use = "purge PATH... [--group G] [--where CONDITION] [--since T] [--until T] [--yes]"
	possible := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error { return cmp.Or(s.read(), possible(cmd, args)) }
	s.flags(cmd)
	s.groupFlag(cmd)
	return cmd
}

// purgeCommand builds both purge commands. With deadLetters, an argument means its dead-letter queue.
func purgeCommand(d deps, short string, deadLetters *selection) *cobra.Command {
	sure := confirmation{out: d.out}
	cmd := &cobra.Command{
		Use:   "purge PATH... [--yes]",
		Short: short,
		Long: short + `.

Counts the messages and asks for confirmation, unless --yes is given. Locked messages, and messages that arrive after
the count, are kept. An event records who ran the command.`,
		Args: several("PATH"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			what := "all messages"
			if deadLetters != nil && deadLetters.given() {
				what = "the chosen dead letters"
			} else if deadLetters != nil {
				what = "all dead letters"
			}
			return sure.possible("permanently deletes " + what + " of " + strings.Join(args, ", "))
		},
		RunE: d.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			var filter api.DeadLetterFilter
			if deadLetters != nil {
				filter = deadLetters.filter
				for i := range args {
					args[i] = api.DeadLetterPath(args[i])
				}
			}
			return d.out.each(cmd, tally{noun: "queue", verb: "purged"}, "path", "purged", args, func(path string) (any, any, error) {
				purged, err := purge(cmd.Context(), c, &sure, api.PurgeRequest{Path: path, Filter: filter})
				purged.Queue, purged.Path = broker.ParsePath(path).Entity, path // as the user spelled it
				return purged, purged.Purged, err
			})
		}),
	}
	sure.flag(cmd)
	return cmd
}

// purge plans, asks for confirmation and executes.
func purge(ctx context.Context, c *connection, sure *confirmation, req api.PurgeRequest) (api.Purged, error) {
	plan, err := c.Admin.PlanPurge(ctx, req)
	sure.out.warnSkipped(plan.Skipped)
	if err != nil || plan.Messages == 0 && !req.Filter.IsZero() {
		return api.Purged{}, err
	}
	what := english.Plural(plan.Messages, "message") + " of " + plan.Path
	if !req.Filter.IsZero() {
		what = english.Plural(plan.Messages, "dead letter") + " of " + plan.Path
	}
	if err := sure.ask("permanently deletes %s", what); err != nil {
		return api.Purged{}, err
	}
	defer sure.out.progress("deleting "+what, 0).end()
	return c.Admin.Purge(ctx, plan)
}

// remove is the command delete, a word that Go keeps for itself.
func (g queueCommands) remove() *cobra.Command {
	sure := confirmation{out: g.out}
	var force bool
	cmd := &cobra.Command{
		Use:   "delete QUEUE... [--yes] [--force]",
		Short: "Delete a queue with its sub-queues and all their messages",
		Long: `Delete a queue with its sub-queues and all their messages.

Counts the messages and asks for confirmation, unless --yes is given. If messages arrive before you confirm, nothing is
deleted. Deleting a queue that has readers requires --force. A running host does not recreate the queue; applying a file
that defines it does. An event records who ran the command.`,
		Args: several("QUEUE"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			return sure.possible("permanently deletes queue " + strings.Join(args, ", ") + " with all its messages")
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			return g.out.each(cmd, tally{noun: "queue", verb: "deleted"}, "queue", "status", args, func(name string) (any, any, error) {
				plan, err := c.Admin.PlanDeleteQueue(cmd.Context(), api.DeleteQueueRequest{Name: name, Force: force, IncludeNewMessages: sure.yes})
				if err == nil && !plan.Missing {
					err = sure.ask("permanently deletes queue %s and its %s", name, english.Plural(plan.Messages, "message"))
				}
				if err != nil {
					return nil, nil, err
				}
				deleted, err := c.Admin.DeleteQueue(cmd.Context(), plan)
				return deleted, deleted.Status, err
			})
		}),
	}
	sure.flag(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "delete even if a host serves the queue or a receiver holds locks on its messages")
	return cmd
}
