package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/internal/english"
)

// purge takes the path as it stands: a queue, or a sub-queue of one.
func (g queueCommands) purge() *cobra.Command {
	return purgeCommand(deps(g), "Delete the messages of a queue, or of a dead-letter queue", func() string { return "all messages" }, func(path string) string { return path }, (*confirmation).purge)
}

// purge takes a queue and means its dead-letter queue. It deletes all that is there, or what flags choose.
func (g deadletterCommands) purge() *cobra.Command {
	var s selection
	chosen := func() string {
		if s.given() {
			return "the chosen dead letters"
		}
		return "all dead letters"
	}
	cmd := purgeCommand(deps(g), "Delete all or selected dead letters of a queue", chosen, deadLetterPath, func(sure *confirmation, ctx context.Context, c *connection, path string) (int64, error) {
		if !s.given() {
			return sure.purge(ctx, c, path)
		}
		return sure.discard(ctx, c, path, &s)
	})
	cmd.Use = "purge PATH... [--group G] [--where CONDITION] [--since T] [--until T] [--yes]"
	possible := cmd.PreRunE
	cmd.PreRunE = func(cmd *cobra.Command, args []string) error { return cmp.Or(s.read(), possible(cmd, args)) }
	s.flags(g.out, cmd)
	s.groupFlag(cmd)
	return cmd
}

// discard deletes the dead letters of path that s chooses, once that was confirmed.
func (c *confirmation) discard(ctx context.Context, from *connection, path string, s *selection) (int64, error) {
	plan, err := from.admin.PlanPurge(ctx, path)
	if err != nil {
		return 0, err
	}
	w := broker.DeadLetterWalk{Last: plan.Last, Wanted: s.wanted()}
	n := int64(0)
	if plan.Messages > 0 {
		err = from.many.WalkDead(ctx, path, w, func(*broker.Message) bool { n++; return true })
	}
	s.where.warn()
	defer func() { s.where.failed = 0 }() // each path tells of its own
	if err != nil || n == 0 {
		return 0, err
	}
	if err := c.ask("permanently deletes %s of %s", english.Plural(n, "dead letter"), path); err != nil {
		return 0, err
	}
	deleted, err := from.many.Discard(ctx, path, w, n)
	if err != nil {
		return deleted, fmt.Errorf("%d of %s were deleted: %w", deleted, english.Plural(n, "dead letter"), err)
	}
	return deleted, nil
}

// purgeCommand deletes what waits on the path that pathOf makes of the argument, or what purge means of it. what says in words which that is.
func purgeCommand(d deps, short string, what func() string, pathOf func(string) string, purge func(*confirmation, context.Context, *connection, string) (int64, error)) *cobra.Command {
	sure := confirmation{out: d.out}
	cmd := &cobra.Command{
		Use:   "purge PATH... [--yes]",
		Short: short,
		Long: short + `.

Counts the messages and asks for confirmation, unless --yes is given. Locked messages, and messages that arrive after
the count, are kept. An event records who ran the command.`,
		Args: several("PATH"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			return sure.possible("permanently deletes " + what() + " of " + strings.Join(args, ", "))
		},
		RunE: d.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			for i := range args {
				args[i] = pathOf(args[i])
			}
			return d.out.each(cmd, tally{noun: "queue", verb: "purged"}, "path", "purged", args, func(path string) (any, any, error) {
				n, err := purge(&sure, cmd.Context(), c, path)
				return api.Purged{Queue: broker.ParsePath(path).Entity, Path: path, Purged: n}, n, err
			})
		}),
	}
	sure.flag(cmd)
	return cmd
}

// purge deletes what waits on a path, once that was confirmed.
func (c *confirmation) purge(ctx context.Context, from *connection, path string) (int64, error) {
	plan, err := from.admin.PlanPurge(ctx, path)
	if err != nil {
		return 0, err
	}
	if err := c.ask("permanently deletes %s of %s", english.Plural(plan.Messages, "message"), plan.Path); err != nil {
		return 0, err
	}
	n, err := from.admin.PurgePlanned(ctx, plan)
	if err != nil {
		return n, fmt.Errorf("%d of %s were deleted: %w", n, english.Plural(plan.Messages, "message"), err)
	}
	return n, nil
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
				return api.QueueStatus{Name: name, Status: "deleted"}, "deleted", sure.deleteQueue(cmd.Context(), c, name, force)
			})
		}),
	}
	sure.flag(cmd)
	cmd.Flags().BoolVar(&force, "force", false, "delete even if a host serves the queue or a receiver holds locks on its messages")
	return cmd
}

// deleteQueue deletes a queue that nobody reads, once that was confirmed for
// the messages that it has.
func (c *confirmation) deleteQueue(ctx context.Context, from *connection, name string, force bool) error {
	q, err := from.admin.Queue(ctx, name)
	if errors.Is(err, broker.ErrUnknownEntity) { // it has no messages, but perhaps its entry in the directory still
		return from.admin.DeleteQueue(ctx, name)
	}
	if err != nil {
		return err
	}
	if !force {
		if err := unread(ctx, from, &q, "pass --force"); err != nil {
			return err
		}
	}
	plan := broker.PurgePlan{Path: name, Last: broker.AnyNumber}
	if !c.yes {
		if plan, err = from.admin.PlanPurge(ctx, name); err != nil {
			return err
		}
		if err := c.ask("permanently deletes queue %s and its %s", name, english.Plural(q.Counts.Total, "message")); err != nil {
			return err
		}
	}
	return from.admin.DeletePlanned(ctx, plan, force)
}

// unread refuses a queue that a live host serves, or of which a receiver holds
// messages. instead is what to do when it shall go all the same.
func unread(ctx context.Context, c *connection, q *broker.QueueInfo, instead string) error {
	hosts, err := c.hosts.ListHosts(ctx)
	if err != nil {
		return err
	}
	for _, h := range hosts {
		for _, m := range h.Monitors {
			if broker.ParsePath(m.Queue).Entity == q.Name {
				return broker.ErrQueueInUse.With("host %s serves queue %q with plugin %q; stop the host or remove the queue from its config file first, or %s", h.Name, m.Queue, m.Plugin, instead)
			}
		}
	}
	if q.Counts.Locked > 0 {
		return broker.ErrQueueInUse.With("receivers hold %s of queue %q; wait for them, or %s", english.Plural(q.Counts.Locked, "message"), q.Name, instead)
	}
	return nil
}
