package messagecmd

import (
	"errors"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

// send prints what was accepted also when not all was.
func (g commands) send() *cobra.Command {
	var m cmdutil.MessageFlags
	var out broker.Outgoing
	var count int
	file := sentFile{out: g.Out}
	cmd := &cobra.Command{
		Use:   "send QUEUE [--body S | --body-file F | --from-ndjson F | -]",
		Short: "Send a message to a queue",
		Long: `Send a message to a queue. The body comes from --body, --body-file, or standard input if that is not a terminal; -
always reads standard input. For an empty body, use --body "".

--count sends the same message N times, and prints the first message and the last sequence number. After a failure or
interrupt, the output covers the accepted messages, and the error says how many there were.

--from-ndjson sends one message per line, in the format of deadletter export or peek -o json. Each new message keeps the
id, session, type, properties, schedule, time to live and body; omitted fields are empty. A file is validated in full
first, so one bad line sends nothing. From standard input (-), the lines before the bad one are sent, and the error says
how many.`,
		Args: cmdutil.Between(1, "QUEUE", "-"),
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			if file.name != "" {
				return file.alone(cmd, args)
			}
			if count < 1 {
				return cmdutil.Usagef("--count must be at least 1, got %d", count)
			}
			if count > 1 && m.ID != "" {
				return cmdutil.Usagef("--id with --count: two messages cannot have the same id")
			}
			if out, err = m.Message(cmd, args[1:]); err == nil && !out.At.IsZero() && time.Until(out.At) < 0 {
				g.Out.Warn("--at " + m.At + " is in the past: the message can be received at once")
			}
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			if file.name != "" {
				return file.send(cmd, c, args[0])
			}
			p := g.Out.Progress("sending", count)
			r, err := c.Admin.SendCopies(cmd.Context(), api.SendCopiesRequest{Queue: args[0], Message: out, Count: count, Progress: p.Add})
			p.End()
			if err != nil && r.Count == 0 {
				return err
			}
			if r.Duplicate {
				return g.Out.Object(cmd, r, "message id", r.MessageID, "duplicate", "dropped as a duplicate: the queue has already seen this message id")
			}
			return errors.Join(err, g.Out.Object(cmd, r, "sequence number", r.SequenceNumber, "message id", r.MessageID, "count", max(1, r.Count),
				"unrouted", term.When(r.Unrouted, "dropped: no subscription selected it; parley rule test shows why")))
		}),
	}
	f := cmd.Flags()
	m.Flags(g.Out, cmd)
	f.StringVar(&m.ID, "id", "", "message id (default: a new one)")
	f.StringVar(&m.Session, "session", "", "session id: messages of a session are handled in order, one at a time")
	f.Var(cmdutil.DurationFlag{To: &m.TTL}, "ttl", "time to live, counted from when the message becomes available (default: unlimited)")
	f.Var(cmdutil.DurationFlag{To: &m.Delay}, "delay", "delay delivery by this duration")
	f.StringVar(&m.At, "at", "", "schedule delivery for this timestamp, such as 2026-01-31T02:00:00Z")
	f.IntVar(&count, "count", 1, "how many times to send it")
	f.StringVar(&file.name, "from-ndjson", "", `NDJSON file with one message per line, as written by deadletter export; "-" is standard input`)
	return cmd
}
