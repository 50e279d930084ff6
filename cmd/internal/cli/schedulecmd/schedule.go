package schedulecmd

import (
	"cmp"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

type commands cmdutil.Deps

// Command returns the command "schedule".
func Command(d cmdutil.Deps) *cobra.Command {
	g, changes := commands(d), cmdutil.Changes
	return cmdutil.Group("schedule", "Set, inspect, run, pause, resume or remove schedules",
		g.list(), g.show(), changes(g.set(), "cron", "time-zone", "queue", "overlap"), changes(g.remove()), changes(g.run()),
		changes(g.pause("pause", "Pause a schedule until it is resumed; apply does not resume it", true)),
		changes(g.pause("resume", "Resume a paused schedule from its next run", false)),
	)
}

// list tells of each schedule when it ran and when it will.
func (g commands) list() *cobra.Command {
	req := api.SchedulesRequest{Limit: 1000}
	cmd := &cobra.Command{
		Use:   "list [--queue QUEUE]",
		Short: "List all schedules with their last and next runs",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			if cmd.Flags().Changed("queue") && req.Queue == "" {
				return cmdutil.Usagef("--queue is empty: name a queue or topic, or leave the flag out")
			}
			p := g.Out.Rows(cmd, "NAME", "CRON", "TO", "LAST RUN", "NEXT RUN")
			for more := true; more; more = req.After != "" {
				page, next, err := c.Admin.SchedulePage(cmd.Context(), req)
				if err != nil {
					return err
				}
				for _, schedule := range page {
					s := schedule.Info
					p.Row(schedule, s.Name, cronText(s), cmp.Or(s.To, s.ToQueue), term.OrNever(s.Last), nextRun(s))
				}
				req.After = next
			}
			if req.Queue != "" {
				return p.End("no schedules send to " + req.Queue)
			}
			return p.End("no schedules in namespace " + c.Opt.Namespace)
		}),
	}
	cmd.Flags().StringVar(&req.Queue, "queue", "", "only those that send to this queue or topic")
	return cmd
}

// show tells of one schedule several runs to come, by which people check a cron spec.
func (g commands) show() *cobra.Command {
	return &cobra.Command{
		Use:   "show NAME",
		Short: "Show one schedule with its last and next runs",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			schedule, err := c.Admin.Schedule(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return g.print(cmd, schedule)
		}),
	}
}

func (g commands) print(cmd *cobra.Command, schedule api.Schedule) error {
	s := schedule.Info
	pairs := []any{
		"name", s.Name, "cron", s.Cron, "time_zone", s.Zone, "to", s.To, "type", s.Type,
		"queue", s.Queue, "last run", term.OrNever(s.Last), "next run", nextRun(s),
	}
	for _, at := range s.Runs[min(1, len(s.Runs)):] {
		pairs = append(pairs, "then", at)
	}
	pairs = append(pairs, "overlap", schedule.Overlap, "skipped runs", s.Skipped, "missed runs", s.Missed)
	g.Out.WarnAll(schedule.Warning)
	pairs = append(pairs, "body", term.When(s.Body != "", term.Preview([]byte(s.Body))))
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		pairs = append(pairs, "property", term.Preview([]byte(name+"="+s.Properties[name])))
	}
	pairs = append(pairs, "set", term.When(s.Runtime, "at run time"))
	return g.Out.Object(cmd, schedule, pairs...)
}

func (g commands) run() *cobra.Command {
	return &cobra.Command{
		Use:   "run NAME",
		Short: "Run a schedule now, even if it is paused; its next run stays",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			run, err := c.Admin.RunSchedule(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, run, "schedule", run.Name, "queue", run.Queue, "message id", run.MessageID)
		}),
	}
}

// pause makes the commands pause and resume.
func (g commands) pause(use, short string, paused bool) *cobra.Command {
	return &cobra.Command{
		Use:   use + " NAME",
		Short: short,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			result, err := c.Admin.PauseSchedule(cmd.Context(), args[0], paused)
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, result, "schedule", result.Name, "status", result.Status)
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
	return term.OrNever(s.Next)
}
