package dialogcmd

import (
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/config"
)

// timer is one run of dialog timer.
type timer struct {
	after, cron, zone string
	cancel            bool
	wait              time.Duration

	due time.Duration // what after says
}

// timer prints the timer as the broker has it afterwards, not as it was asked for.
func (g commands) timer() *cobra.Command {
	t := timer{wait: api.DefaultGroupWait}
	cmd := &cobra.Command{
		Use:   "timer HANDLE --after D | --cron SPEC [--time-zone Z] | --cancel",
		Short: "Set or cancel the timer of this side of a conversation",
		Long: `Set or cancel the timer of this side of a conversation. A new timer replaces the existing one.

When it fires, this side receives a DialogTimer message; the far side is not notified. With --cron it fires repeatedly.
A timer that came due while no host was running fires once when a host starts.`,
		PreRunE: func(cmd *cobra.Command, _ []string) error { return t.check(cmd) },
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			set, err := c.Admin.SetTimer(cmd.Context(), api.TimerRequest{Handle: args[0], After: t.due, Cron: t.cron, TimeZone: t.zone, Wait: t.wait})
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, set, "handle", set.ConversationHandle, "timer due", set.TimerDue, "timer repeats", set.TimerCron)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&t.after, "after", "", "fire once after this duration; 0s cancels")
	f.StringVar(&t.cron, "cron", "", "fire on a cron schedule: five fields, six with seconds, or a macro such as @hourly")
	f.StringVar(&t.zone, "time-zone", "", "time zone of --cron, such as Europe/Stockholm (default UTC)")
	f.BoolVar(&t.cancel, "cancel", false, "cancel the timer")
	f.Var(cmdutil.DurationFlag{To: &t.wait}, "wait", "how long to wait for the conversation group lock")
	return cmd
}

// check refuses flags that contradict each other, and reads --after.
func (t *timer) check(cmd *cobra.Command) error {
	given := 0
	for _, on := range []bool{cmd.Flags().Changed("after"), cmd.Flags().Changed("cron"), t.cancel} {
		if on {
			given++
		}
	}
	switch {
	case given != 1:
		return cmdutil.Usagef("give one of --after, --cron and --cancel")
	case t.zone != "" && t.cron == "":
		return cmdutil.Usagef("--time-zone requires --cron")
	case cmd.Flags().Changed("cron") && t.cron == "":
		return broker.ErrTimerValue.With("--cron is empty")
	case t.after == "":
		return nil
	}
	d, err := config.ParseDuration(t.after)
	if err != nil {
		return broker.ErrTimerValue.With("--after must be a duration of 0s or more, such as 1.5s, 30m or 7d, got %q", t.after)
	}
	t.due = d
	return nil
}

// move waits for a reader that holds the group, as every verb on a conversation does.
func (g commands) move() *cobra.Command {
	var group string
	wait := api.DefaultGroupWait
	cmd := &cobra.Command{
		Use:   "move HANDLE --to-group G",
		Short: "Move a conversation to another conversation group of the same service",
		Long: `Move a conversation to another conversation group of the same service, so that it shares that group's lock. The group is
created if it does not exist. State stays with the old group.`,
		PreRunE: func(*cobra.Command, []string) error {
			if group == "" {
				return cmdutil.Usagef("--to-group is missing: name the group")
			}
			return nil
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			e, err := c.Admin.MoveDialog(cmd.Context(), api.MoveDialogRequest{Handle: args[0], Group: group, Wait: wait})
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, e, "handle", e.ConversationHandle, "group", e.ConversationGroupID)
		}),
	}
	cmd.Flags().StringVar(&group, "to-group", "", "name of the conversation group")
	cmd.Flags().Var(cmdutil.DurationFlag{To: &wait}, "wait", "how long to wait for the conversation group lock")
	return cmd
}
