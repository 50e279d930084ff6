package cli

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// groups counts dead letters that died alike.
func (g deadletterCommands) groups() *cobra.Command {
	var s selection
	cmd := &cobra.Command{
		Use:   "groups PATH [--since T] [--until T] [--where CONDITION]",
		Short: "Count dead letters by cause, most frequent first",
		Long: `Count dead letters by cause, most frequent first.

Dead letters in a group have the same reason, plugin, message type and error text, ignoring numbers and ids (shown as
#). A group's id is the same on every queue; pass it to list, export or resubmit with --group.`,
		Args:    exactly("PATH"),
		PreRunE: func(*cobra.Command, []string) error { return s.read() },
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			waits := g.out.progress("reading the dead letters of "+args[0], 0)
			groups := map[string]*broker.DeadLetterGroup{}
			err := c.many.WalkDead(cmd.Context(), args[0], broker.DeadLetterWalk{Wanted: s.wanted()}, func(m *broker.Message) bool {
				one := broker.GroupOf(m)
				if all := groups[one.ID]; all != nil {
					all.Add(one)
				} else {
					one.Reason, one.Digest, one.Type = strings.Clone(one.Reason), strings.Clone(one.Digest), strings.Clone(one.Type) // not the whole page
					groups[one.ID] = &one
				}
				return true
			})
			waits.end()
			if err != nil {
				return err
			}
			s.where.warn()
			return g.printGroups(cmd, groups, "no dead letters on "+args[0])
		}),
	}
	s.flags(g.out, cmd)
	return cmd
}

// printGroups prints them, those with most dead letters first.
func (g deadletterCommands) printGroups(cmd *cobra.Command, groups map[string]*broker.DeadLetterGroup, empty string) error {
	all := make([]*broker.DeadLetterGroup, 0, len(groups))
	for _, one := range groups {
		all = append(all, one)
	}
	slices.SortFunc(all, func(a, b *broker.DeadLetterGroup) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), b.Last.Compare(a.Last), strings.Compare(a.ID, b.ID))
	})
	p := g.out.rows(cmd, "GROUP", "COUNT", "REASON", "ERROR", "TYPE", "PLUGIN", "FIRST", "LAST")
	for _, one := range all {
		j := api.DeadLetterGroup{Group: one.ID, Count: one.Count, Reason: one.Reason, Pattern: one.Error, MessageType: one.Type, Digest: one.Digest, First: api.Time(one.First), Last: api.Time(one.Last), SequenceNumber: one.Example}
		p.row(j, one.ID, one.Count, one.Reason, one.Error, shortType(one.Type), one.Digest[:min(len(one.Digest), shownDigest)], one.First, one.Last)
	}
	return p.end(empty)
}
