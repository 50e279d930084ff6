package cli

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/broker"
)

var scheduleKind = kindCommand{
	"schedule", "Inspect schedules, or pause, resume or remove them", broker.KindSchedule, []string{"NAME"}, []string{"cron", "time_zone", "to", "type"}, "",
}

// command is the group. Schedules are removed like other definitions.
func (g scheduleCommands) command() *cobra.Command {
	return group(scheduleKind.use, scheduleKind.short,
		g.list(), g.show(), scheduleKind.remove(deps(g)), g.pause("pause", true), g.pause("resume", false),
	)
}

// list tells of each schedule when it ran and when it will.
func (g scheduleCommands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List all schedules with their last and next runs",
		Args:  exactly(),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, _ []string) error {
			all, err := c.Admin.Schedules(cmd.Context())
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "NAME", "CRON", "TO", "LAST RUN", "NEXT RUN")
			for _, schedule := range all {
				s := schedule.Info
				p.row(schedule, s.Name, cronText(s), cmp.Or(s.To, s.ToQueue), orNever(s.Last), nextRun(s))
			}
			return p.end("no schedules in namespace " + c.opt.namespace)
		}),
	}
}

// show tells of one schedule several runs to come, by which people check a cron spec.
func (g scheduleCommands) show() *cobra.Command {
	return &cobra.Command{
		Use:   "show NAME",
		Short: "Show one schedule with its last and next runs",
		Args:  exactly("NAME"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			schedule, err := c.Admin.Schedule(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			s := schedule.Info
			pairs := []any{
				"name", s.Name, "cron", s.Cron, "time_zone", s.Zone, "to", s.To, "type", s.Type,
				"queue", s.Queue, "last run", orNever(s.Last), "next run", nextRun(s),
			}
			if s.Body != "" {
				pairs = append(pairs, "body", preview([]byte(s.Body)))
			}
			for _, at := range s.Runs[min(1, len(s.Runs)):] {
				pairs = append(pairs, "then", at)
			}
			return g.out.object(cmd, schedule, pairs...)
		}),
	}
}

// pause makes the commands pause and resume.
func (g scheduleCommands) pause(use string, paused bool) *cobra.Command {
	short := "Resume a paused schedule from its next run"
	if paused {
		short = "Pause a schedule until it is resumed; apply does not resume it"
	}
	return &cobra.Command{
		Use:   use + " NAME",
		Short: short,
		Args:  exactly("NAME"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			result, err := c.Admin.PauseSchedule(cmd.Context(), args[0], paused)
			if err != nil {
				return err
			}
			return g.out.object(cmd, result, "schedule", result.Name, "status", result.Status)
		}),
	}
}

// cronText is the spec with its zone.
func cronText(s *broker.ScheduleInfo) string {
	if s.Zone == "" {
		return s.Cron
	}
	return s.Cron + " " + s.Zone
}

// nextRun is when a schedule runs next, which a paused one does not.
func nextRun(s *broker.ScheduleInfo) any {
	if s.Paused {
		return "paused"
	}
	return orNever(s.Next)
}
