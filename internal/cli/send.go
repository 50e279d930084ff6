package cli

import (
	"errors"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// maxBodyBytes bounds reading a body. It is far above any queue's limit, so that the broker's error, which names that limit, comes first.
const maxBodyBytes = 128 << 20

// send prints what was accepted also when not all was.
func (g messageCommands) send() *cobra.Command {
	var m outgoing
	var out broker.Outgoing
	var count int
	file := sentFile{out: g.out}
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
		Args: between(1, "QUEUE", "-"),
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			if file.name != "" {
				return file.alone(cmd, args)
			}
			if count < 1 {
				return usage("--count must be at least 1, got %d", count)
			}
			if count > 1 && m.id != "" {
				return usage("--id with --count: two messages cannot have the same id")
			}
			if out, err = m.message(cmd, args[1:]); err == nil && !out.At.IsZero() && time.Until(out.At) < 0 {
				g.out.warn("--at " + m.at + " is in the past: the message can be received at once")
			}
			return err
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			if file.name != "" {
				return file.send(cmd, c, args[0])
			}
			p := g.out.progress("sending", count)
			r, err := c.Client.SendCopies(cmd.Context(), api.SendCopiesRequest{Queue: args[0], Message: out, Count: count, Progress: p.add})
			p.end()
			if err != nil && r.Count == 0 {
				return err
			}
			if r.Duplicate {
				return g.out.object(cmd, r, "message id", r.MessageID, "duplicate", "dropped as a duplicate: the queue has already seen this message id")
			}
			return errors.Join(err, g.out.object(cmd, r, "sequence number", r.SequenceNumber, "message id", r.MessageID, "count", max(1, r.Count)))
		}),
	}
	f := cmd.Flags()
	m.flags(g.out, cmd)
	f.StringVar(&m.id, "id", "", "message id (default: a new one)")
	f.StringVar(&m.session, "session", "", "session id: messages of a session are handled in order, one at a time")
	f.Var(span{&m.ttl}, "ttl", "time to live, counted from when the message becomes available (default: unlimited)")
	f.Var(span{&m.delay}, "delay", "delay delivery by this duration")
	f.StringVar(&m.at, "at", "", "schedule delivery for this timestamp, such as 2026-01-31T02:00:00Z")
	f.IntVar(&count, "count", 1, "how many times to send it")
	f.StringVar(&file.name, "from-ndjson", "", `NDJSON file with one message per line, as written by deadletter export; "-" is standard input`)
	return cmd
}

// outgoing is the flags that describe a message.
type outgoing struct {
	out                               *console
	body, file, kind, id, session, at string
	props                             []string
	ttl, delay                        time.Duration
	standard                          broker.StandardProperties
}

// flags adds the flags that send and dialog send have in common.
func (o *outgoing) flags(out *console, cmd *cobra.Command) {
	o.out = out
	f := cmd.Flags()
	f.StringVar(&o.body, "body", "", "the body as text (default: standard input, unless it is a terminal)")
	f.StringVar(&o.file, "body-file", "", `file with the body; "-" is standard input`)
	f.StringVar(&o.kind, "type", "", "message type (default "+broker.TypeDefault+")")
	f.StringArrayVar(&o.props, "prop", nil, "a property: key=text, key:=9 for a number, key:=true, or key:=@2026-11-30T00:00:00Z for a timestamp; repeat for each key")
	standardFlags(cmd, &o.standard)
}

// message builds the message; rest is what follows the entity or handle:
// nothing, or "-" for standard input.
func (o *outgoing) message(cmd *cobra.Command, rest []string) (broker.Outgoing, error) {
	m := broker.Outgoing{MessageID: o.id, SessionID: o.session, Type: o.kind, TTL: o.ttl, Delay: o.delay, StandardProperties: o.standard}
	if len(rest) > 0 {
		if rest[0] != "-" {
			return m, usage("%q is one argument too many: give the body with --body", rest[0])
		}
		if o.file != "" {
			return m, usage("both --body-file and - are given: give one")
		}
		o.file = "-"
	}
	if o.at != "" {
		at, err := time.Parse(time.RFC3339Nano, o.at)
		if err != nil {
			return m, usage("--at must be a timestamp such as 2026-01-31T02:00:00Z, got %q", o.at)
		}
		if o.delay != 0 {
			return m, usage("both --delay and --at are given: give one")
		}
		m.At = at
	}
	if err := setProperties(&m, o.props); err != nil {
		return m, err
	}
	body, err := o.readBody(cmd)
	m.Body = body
	return m, err
}

// readBody takes the body from the one place that was named, and never waits
// for a person who does not know of it.
func (o *outgoing) readBody(cmd *cobra.Command) ([]byte, error) {
	said := cmd.Flags().Changed("body")
	switch {
	case o.file == "" && said:
		return []byte(o.body), nil
	case said:
		return nil, usage("both --body and --body-file are given: give one")
	case o.file == "" && o.out.onTerminal():
		return nil, usage(`there is no body: give --body or --body-file, or - to type one and end it with Ctrl-D; --body "" sends an empty message`)
	case o.file == "":
		o.file = "-"
	}
	in := cmd.InOrStdin()
	if o.file != "-" {
		f, err := os.Open(o.file)
		if err != nil {
			return nil, usage("--body-file %s cannot be read: %v", o.file, errors.Unwrap(err))
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	body, err := io.ReadAll(io.LimitReader(in, maxBodyBytes+1))
	if err != nil {
		return nil, usage("the body cannot be read: %v", err)
	}
	if len(body) > maxBodyBytes {
		return nil, broker.ErrMessageSize.With("the body has more than %d bytes", maxBodyBytes)
	}
	return body, nil
}
