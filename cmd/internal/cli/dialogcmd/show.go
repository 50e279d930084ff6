package dialogcmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// shownMessages is how many messages of each place dialog show shows: a
// conversation is one screen.
const shownMessages = 5

// show asks both sides, on whatever queues they are, with one call.
func (g commands) show() *cobra.Command {
	return &cobra.Command{
		Use:   "show HANDLE",
		Short: "Show both sides of a conversation and its pending messages",
		Long: `Show both sides of a conversation, the state of their groups, its pending messages, and why they are waiting.

HANDLE is the handle of either side, or the conversation id that both sides share. All other commands require a handle.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			j, isScoped, err := c.Admin.Dialog(cmd.Context(), args[0], shownMessages)
			if err != nil {
				return err
			}
			sides := j.Sides
			near := &sides[0]
			pairs := []any{"conversation id", near.ConversationID, "contract", near.Contract, "created", near.CreatedAt, "expires", term.OrNever(near.ExpiresAt)}
			if j.Job != nil {
				pairs = append(pairs, "job", j.Job.ID+" of queue "+j.Job.Queue)
			}
			for i, side := range []*api.DialogSide{&j.DialogSide, j.FarSide}[:len(sides)] {
				pairs = append(pairs, sidePairs([]string{"THIS SIDE", "FAR SIDE"}[i], &sides[i])...)
				for _, value := range side.GroupState {
					pairs = append(pairs, "  group state", value.Key+" = "+term.Preview(value.ValueBase64))
				}
			}
			if len(sides) == 1 && isScoped {
				pairs = append(pairs, "FAR SIDE", near.FarService+": outside the token's scope, not begun there yet, or gone")
			} else if len(sides) == 1 {
				pairs = append(pairs, "FAR SIDE", near.FarService+": nothing of it is here (not begun there yet, or gone)")
			}
			if j.Attempts > 0 || j.LastError != "" {
				pairs = append(pairs, "failed attempts", j.Attempts, "last error", j.LastError)
			}
			return g.Out.Object(cmd, j, append(pairs, "trace id", j.TraceID)...)
		}),
	}
}

// sidePairs is one side, a line a fact.
func sidePairs(title string, s *broker.DialogSide) []any {
	role := "target"
	if s.Initiator {
		role = "initiator"
	}
	pairs := []any{
		title, fmt.Sprintf("%s, the %s, on queue %s (%s)", s.Service, role, s.Queue, s.QueueStatus),
		"  handle", s.Handle, "  group", s.Group, "  state", string(s.State) + " " + s.State.Description(), "  priority", s.Priority,
	}
	if len(s.ParkedBy) > 0 {
		pairs = append(pairs, "  parked", "until "+english.Plural(len(s.ParkedBy), "dead letter")+" "+english.Numbers(s.ParkedBy)+" of queue "+s.Queue+" is dealt with, or the conversation ends")
	}
	if s.Skipped > 0 {
		pairs = append(pairs, "  gap", english.Plural(s.Skipped, "message")+" from "+s.FarService+" not handled: dead-lettered on queue "+s.Queue+", purged or lost")
	}
	pairs = append(pairs, "  unanswered since", term.UnlessZero(s.UnansweredSince), "  closed", term.UnlessZero(s.ClosedAt))
	if !s.TimerDue.IsZero() {
		pairs = append(pairs, "  timer due", s.TimerDue, "  timer repeats", s.TimerCron)
	}
	sentReceived := term.When(!s.Ended(), fmt.Sprintf("%d, %d", s.NextSend, s.NextReceive)) // the numbers go when this side ends
	pairs = append(pairs, "  sent, received", sentReceived, "  waiting here", s.Waiting)
	pairs = append(pairs, messagePairs(s.Messages, s.Waiting)...)
	pairs = append(pairs, "  in transmission", s.InTransmission)
	if s.InTransmission > 0 {
		pairs = append(pairs, "  transmission", cmp.Or(s.TransmitStatus, "not tried yet"), "  next try", s.NextTry)
	}
	return append(pairs, messagePairs(s.Transit, s.InTransmission)...)
}

// messagePairs is a line for each of the messages, and one for how many more
// there are.
func messagePairs(messages []broker.Message, all int64) []any {
	var pairs []any
	for i := range messages {
		m := &messages[i]
		label := "    unsequenced"
		if m.MessageSeq >= 0 {
			label = fmt.Sprintf("    message %d", m.MessageSeq)
		}
		facts := []string{term.ShortType(m.Type), string(m.Status)}
		if waits := term.WaitsFor(m); waits != "" {
			facts = append(facts, "waits for "+waits)
		}
		if m.DeliveryCount > 0 {
			facts = append(facts, english.Plural(m.DeliveryCount, "failed attempt"))
		}
		if m.LastError != "" {
			facts = append(facts, "last error "+term.Preview([]byte(m.LastError)))
		}
		if id := convert.TraceID(m); id != "" {
			facts = append(facts, "trace "+id)
		}
		pairs = append(pairs, label, strings.Join(facts, ", "))
	}
	if more := all - int64(len(messages)); more > 0 && len(messages) > 0 {
		pairs = append(pairs, "    more", more)
	}
	return pairs
}

// retained prints the numbers that Service Broker has in the column status of a
// queue with retention.
func (g commands) retained() *cobra.Command {
	return &cobra.Command{
		Use:   "retained HANDLE",
		Short: "Show the retained messages of a conversation, oldest first",
		Long: `Show the retained messages of this side of a conversation, oldest first: received (status 0), waiting (1) and sent (3).
When this side ends the conversation they are deleted, or with archive: on, kept for parley dialog archive.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			rows, err := c.Admin.RetainedMessages(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, term.RetainedColumns...)
			for _, row := range rows {
				p.Row(row, term.RetainedCells(&row)...)
			}
			return p.End("nothing is retained of " + args[0] + "; if it has ended on a queue with an archive, parley dialog archive shows it")
		}),
	}
}
