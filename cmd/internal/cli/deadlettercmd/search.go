package deadlettercmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
)

// searchFlags select dead letters in one queue or in all.
type searchFlags struct {
	cmdutil.DeadLetterFlags
	queue      string
	wholeWords bool
}

func (s *searchFlags) add(cmd *cobra.Command) {
	s.Flags(cmd)
	s.GroupFlag(cmd)
	f := cmd.Flags()
	f.StringVar(&s.Filter.Reason, "reason", "", "only those with this reason")
	f.StringVar(&s.Filter.Type, "type", "", "only those of this message type")
	f.StringVar(&s.Filter.Text, "text", "", "only those with this text in an id, the type, the reason, an error or a property, ignoring case")
	f.BoolVar(&s.Filter.InBodies, "bodies", false, "search for --text in bodies too")
	cmdutil.Selects(cmd, "reason", "type", "text")
}

func (s *searchFlags) read(args []string) error {
	s.queue = cmp.Or(args...)
	if s.Filter.InBodies && s.Filter.Text == "" {
		return cmdutil.Usagef("--bodies needs --text")
	}
	return s.Read()
}

func (g commands) find(cmd *cobra.Command, c *cmdutil.Link, s *searchFlags) (api.DeadLetterSearch, error) {
	progress := g.Out.Progress("searching the dead letters", 0)
	found, err := c.Admin.SearchDeadLetters(cmd.Context(), api.DeadLetterSearchRequest{Queue: s.queue, Filter: s.Filter, WholeWords: s.wholeWords})
	progress.End()
	g.Out.WarnSkipped(found.Skipped)
	g.Out.WarnAll(found.Incomplete)
	if found.Partial.Count > 0 && s.wholeWords {
		g.Out.Warn(found.Partial.Warning())
	}
	c.WarnOfSubscriptions(cmd.Context(), g.Out, s.queue)
	return found, err
}

func (g commands) search() *cobra.Command {
	var s searchFlags
	var newest int
	cmd := &cobra.Command{
		Use:   "search [PATH] [--text TEXT [--bodies]] [--since T] [--until T] [--where CONDITION] [--group G] [--newest N]",
		Short: "Search the dead letters of all queues",
		Long: `Search the dead-letter queues and transfer dead-letter queues of all queues, or of one. It counts the matches by queue
and cause, most frequent first; with --newest it lists them instead. parley bulk resubmit and purge take the same filter,
but only whole words of --text.`,
		PreRunE: func(cmd *cobra.Command, args []string) error {
			if newest < 0 || newest > 1000 {
				return cmdutil.Usagef("--newest must be 1 to 1000, got %d; parley deadletter export prints all of a queue", newest)
			}
			return s.read(args)
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			found, err := g.find(cmd, c, &s)
			if err != nil {
				return err
			}
			if newest > 0 {
				p := g.Out.Rows(cmd, "PATH", "SEQ", "MESSAGE ID", "REASON", "ERROR", "DEAD-LETTERED")
				for _, m := range found.Newest[:min(newest, len(found.Newest))] {
					p.Row(m, m.Path, m.SequenceNumber, m.MessageID, m.Reason, m.Error, m.At)
				}
				return p.End("no dead letter matches")
			}
			if found.Ungrouped > 0 {
				g.Out.Warn(english.Plural(found.Ungrouped, "dead letter") + " with further causes are left out: narrow the filter")
			}
			p := g.Out.Rows(cmd, "QUEUE", "GROUP", "COUNT", "REASON", "ERROR", "TYPE", "LAST")
			for _, one := range found.Groups {
				p.Row(one, one.Queue, one.Group, one.Count, one.Reason, one.Pattern, term.ShortType(one.MessageType), one.Last)
			}
			return p.End("no dead letter matches")
		}),
	}
	s.add(cmd)
	cmd.Flags().IntVar(&newest, "newest", 0, "list this many of the newest matches, up to 1000")
	return cmd
}
