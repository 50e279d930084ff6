package schedulecmd

import (
	"errors"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
)

func (g commands) set() *cobra.Command {
	var s broker.RuntimeSchedule
	var properties []string
	cmd := &cobra.Command{
		Use:   "set NAME --cron SPEC --queue QUEUE",
		Short: "Create or replace a schedule without a config file",
		Long: `Create or replace a schedule without a config file; apply leaves it alone. Omitted flags are reset to their defaults.
The next run stays as long as the cron spec and time zone do, and a paused schedule stays paused.`,
		PreRunE: func(cmd *cobra.Command, args []string) error {
			if s.Cron == "" || s.Queue == "" {
				return cmdutil.Usagef("--cron and --queue are required: %s", cmd.UseLine())
			}
			var m broker.Outgoing
			err := cmdutil.SetProperties(&m, properties)
			s.Name, s.Properties, s.PropertyTypes = args[0], m.Properties, m.PropertyTypes
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			schedule, _, err := c.Admin.SetSchedule(cmd.Context(), s)
			if err != nil {
				return err
			}
			return g.print(cmd, schedule)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&s.Cron, "cron", "", "when it runs, such as '0 9 * * 1', @daily or '@every 90s'")
	f.StringVar(&s.Zone, "time-zone", "", "IANA time zone of the cron spec (default UTC)")
	f.StringVar(&s.Queue, "queue", "", "queue or topic that gets each run")
	f.StringVar(&s.Overlap, "overlap", "", "allow, or skip to send no run while the last is unfinished (default allow)")
	f.StringVar(&s.Body, "body", "", "the body as text")
	f.StringVar(&s.Type, "type", "", "message type (default "+broker.TypeDefault+")")
	f.StringArrayVar(&properties, "prop", nil, "a property: key=text, key:=9 for a number, key:=true, or key:=@2026-11-30T00:00:00Z for a timestamp; repeat for each key")
	return cmd
}

// remove takes many names, so that xargs can clear a queue of its schedules.
func (g commands) remove() *cobra.Command {
	return &cobra.Command{
		Use:   "delete NAME...",
		Short: "Remove schedules, whether set at run time or by a config file",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, names []string) error {
			for _, name := range names {
				removed, err := c.Admin.DeleteSchedule(cmd.Context(), name)
				if errors.Is(err, broker.ErrScheduleOwner) {
					removed, err = c.Admin.RemoveDefinition(cmd.Context(), broker.Ref{Kind: broker.KindSchedule, Name: name})
				}
				if err == nil {
					err = g.Out.Object(cmd, removed, "schedule", name, "status", removed.Status)
				}
				if err != nil {
					return err
				}
			}
			return nil
		}),
	}
}
