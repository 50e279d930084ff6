package monitorcmd

import (
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
	"parley/internal/text/near"
	"parley/internal/text/timestamp"
)

// events keeps the id of the last event, with which the next call can go on.
func (g commands) events() *cobra.Command {
	var q broker.EventQuery
	var since string
	cmd := &cobra.Command{
		Use:   "events [--since D] [--queue Q] [--type T] [--last N] [--after ID] [--follow]",
		Short: "Show queue and host events, oldest first",
		Long: `Show queue and host events, oldest first. About 10,000 events are kept per queue.

--follow streams new events until interrupted, and waits out Redis outages. Each event has an id, shown by -o json and
after the table. Pass it to --after to resume without gaps or duplicates. --queue and --type may be repeated or
comma-separated.`,
		Example: `  parley events --since 1h --type queue_disabled,host_lost
  parley events --queue shop --last 10 --follow
  parley events --since 02:30 -o json`,
		PreRunE: func(cmd *cobra.Command, _ []string) (err error) {
			if cmd.Flags().Changed("last") {
				if err := cmdutil.Positive("--last", q.Last); err != nil {
					return err
				}
			}
			for _, t := range q.Types {
				if types := admin.EventTypes(); !slices.Contains(types, t) {
					return cmdutil.Usagef("unknown event type %q; %s", t, near.Hint(t, types, "use one of "+strings.Join(types, ", ")))
				}
			}
			q.Within, q.Since, err = timestamp.ParsePastTime("--since", since, time.Now())
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			p := g.Out.Rows(cmd, "TIME", "TYPE", "QUEUE", "WHAT HAPPENED")
			p.Live = q.Follow
			var last string
			err := cmdutil.Stream(cmd, g.Out, q.Follow, func() error {
				return c.Admin.Events(cmd.Context(), q, func(e api.Event) bool {
					last, q.After, q.Last = e.ID, e.ID, 0
					p.Row(e, e.Time, e.Type, e.Queue, admin.EventText(&e.Event))
					return p.Err == nil
				})
			})
			if err != nil {
				return err
			}
			if q.Follow {
				return p.Err
			}
			if err := p.End("no events"); err != nil || p.JSON || last == "" {
				return err
			}
			return term.Printf(cmd.OutOrStdout(), "\nfor later events: %s\n", english.Command("events --after %s", term.Visible(last)))
		}),
	}
	f := cmd.Flags()
	f.StringVar(&since, "since", "", "only events since this time: a duration (15m, 2d), a time of day (02:30) or a timestamp (2026-01-31T02:00:00Z)")
	f.StringSliceVar(&q.Queues, "queue", nil, "only those of this queue")
	f.StringSliceVar(&q.Types, "type", nil, "only those of this type, such as queue_disabled")
	f.IntVar(&q.Last, "last", 0, "only the newest N events")
	f.StringVar(&q.After, "after", "", "only events after the one with this id")
	f.BoolVar(&q.Follow, "follow", false, "stream new events until interrupted")
	return cmd
}
