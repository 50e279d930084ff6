package messagecmd

import (
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

// receive takes messages with lock tokens, as receivers do that are no host.
func (g commands) receive() *cobra.Command {
	r := receiver{out: g.Out}
	cmd := &cobra.Command{
		Use:   "receive PATH",
		Short: "Receive messages from a queue or dead-letter queue",
		Long: `Receive messages from a queue or dead-letter queue, print them, and settle them according to --settle.

Messages are settled after the output is written. If it cannot be written, they are released without counting a
delivery. Completed messages are printed in full, others as table rows; the JSON status is the one before settling.
--mode receive-and-delete is the Service Bus name for --settle complete.

With --settle none, messages stay locked: pass each lock token to parley settle before the lock expires.

With --settle defer, messages can afterwards be received only by sequence number, with --seq (all or none). Abandoning
such a message defers it again. parley peek shows deferred messages. A dialog message cannot be deferred and returns to
the queue.`,
		PreRunE: func(cmd *cobra.Command, args []string) error {
			r.path = args[0]
			for _, flag := range []string{"max", "wait"} {
				if len(r.seqs) > 0 && cmd.Flags().Changed(flag) {
					return cmdutil.Usagef("--seq already selects the messages: remove --%s", flag)
				}
			}
			return r.check()
		},
		RunE: g.Conn.Anywhere(r.run),
	}
	f := cmd.Flags()
	f.StringVar(&r.mode, "mode", modePeekLock, "peek-lock or receive-and-delete")
	f.IntVar(&r.max, "max", 1, "maximum number of messages to receive")
	f.Var(cmdutil.DurationFlag{To: &r.wait}, "wait", "how long to wait for the first message (default: do not wait)")
	f.StringVar(&r.verb, "settle", settleComplete, "how to settle them: complete, abandon, defer, dead-letter or none")
	cmdutil.MessageIDFlag(cmd)
	f.StringSliceVar(&r.seqs, "seq", nil, "receive these deferred messages, all or none (comma-separated sequence numbers)")
	f.StringVar(&r.session, "session", "", "receive only from this session")
	f.BoolVar(&r.next, "next-session", false, "receive from the next available session")
	r.flags(cmd)
	return cmd
}

// Values of --mode and --settle, and of the verb of the command settle.
const (
	modePeekLock     = "peek-lock"
	modeDelete       = "receive-and-delete"
	settleComplete   = "complete"
	settleAbandon    = "abandon"
	settleDeadLetter = "dead-letter"
	settleNone       = "none"
	settleRenew      = "renew"
)

// receiver is one run of receive.
type receiver struct {
	settling
	out        *term.Console
	path, mode string
	max        int
	wait       time.Duration
	seqs       []string
	numbers    []int64        // of deferred messages; nil: any that wait
	session    string         // "": any
	next       bool           // any, but one
	checked    api.Settlement // set by check; zero with --settle none
}

// check refuses what cannot be done before anything is taken.
func (r *receiver) check() (err error) {
	if err := cmdutil.Positive("--max", r.max); err != nil {
		return err
	}
	if n := len(r.seqs); r.session != "" && r.next || n > 0 && (r.session != "" || r.next) {
		return cmdutil.Usagef("--session, --next-session and --seq are mutually exclusive: give one")
	}
	if len(r.seqs) > 0 {
		if r.numbers, err = cmdutil.ParseSequences(r.seqs); err != nil {
			return err
		}
	}
	switch r.mode {
	case modePeekLock:
	case modeDelete:
		if r.verb != settleComplete {
			return cmdutil.Usagef("--mode receive-and-delete leaves nothing to settle: remove --settle")
		}
	default:
		return cmdutil.Usagef("--mode must be peek-lock or receive-and-delete, got %q", r.mode)
	}
	if r.verb == settleNone {
		if r.reason+r.description != "" || r.delay >= 0 || r.changes() {
			return cmdutil.Usagef("--settle none does not settle: pass --reason, --description, --delay, --prop and --prop-remove to parley settle instead")
		}
		return nil
	}
	r.checked, err = r.settlement(r.path)
	return err
}

func (r *receiver) run(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
	if err := cmdutil.ExpectMessageIDs(cmd, r.numbers...); err != nil {
		return err
	}
	req := api.ReceiveRequest{Path: r.path, Max: r.max, Wait: r.wait, Session: r.session, NextSession: r.next, SequenceNumbers: r.numbers}
	return cmdutil.PrintAndSettle(r.out, cmd, c, req, r.checked)
}
