package deadlettercmd

import (
	"cmp"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
)

// resubmission is what deadletter resubmit was asked for.
type resubmission struct {
	out         *term.Console
	seqs        []int64 // by their numbers, or
	choice      cmdutil.DeadLetterFlags
	all, dryRun bool
	resume      string // name of a job; anyJob: the only one
	to          string
	rate        cmdutil.RateFlag
	sure        cmdutil.Confirmation
}

// resubmit asks for several only: one alone is easily put right.
func (g commands) resubmit() *cobra.Command {
	r := resubmission{out: g.Out, sure: cmdutil.Confirmation{Out: g.Out}}
	cmd := &cobra.Command{
		Use:   "resubmit PATH [SEQ... | --all | --group G | --where CONDITION | --since T | --until T | --resume] [--to QUEUE] [--rate N/s] [--dry-run] [--yes]",
		Short: "Resubmit dead letters to their queue, or to another one",
		Long: `Resubmit dead letters to the tail of their queue, each once. One that parks its conversation returns to its original
position.

Several sequence numbers require confirmation or --yes. Each is tried and reported, and the exit code is the highest of
the results. The command is safe to repeat: an already resubmitted message is reported with its new number (exit code
3), and the others are tried.

--all and the filter flags select the dead letters that exist when the command starts, in sequence order. Only rejected
ones are listed. If the command is interrupted or killed, --resume continues without duplicates. A queue that is OFF
accepts nothing (exit code 3): enable it first.

Transfer dead letters (PATH/$Transfer/$DeadLetterQueue) go to their original target queues. One that is rejected again
stays and is listed.

--to moves them to another queue, as after a handler has moved. They arrive as new messages with their ids. If
that is interrupted, repeat the same command. Dead letters of dialogs and of workflows that have begun stay.`,
		Args:    cobra.ArbitraryArgs,
		PreRunE: r.read,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			if r.many() {
				c.WarnOfSubscriptions(cmd.Context(), g.Out, args[0])
			}
			if r.many() && r.to != "" {
				return r.moveMatches(cmd, c, args[0])
			} else if r.many() {
				return r.run(cmd, c, args[0])
			}
			if len(r.seqs) > 1 {
				if err := r.sure.Ask("resubmits %s of %s", english.Plural(len(r.seqs), "dead letter"), args[0]); err != nil {
					return err
				}
			}
			return r.resubmitEach(cmd, c, args[0])
		}),
	}
	f := cmd.Flags()
	f.BoolVar(&r.all, "all", false, "resubmit all current dead letters")
	r.choice.Flags(cmd)
	r.choice.GroupFlag(cmd)
	f.Var(&r.rate, "rate", "rate limit, such as 50/s or 100/m (default: unlimited)")
	f.StringVar(&r.to, "to", "", "move them to this queue; needs the role manage")
	f.BoolVar(&r.dryRun, "dry-run", false, "only print how many would be resubmitted")
	f.StringVar(&r.resume, "resume", "", "resume an interrupted resubmit; use --resume=JOB if there are several")
	f.Lookup("resume").NoOptDefVal = anyJob
	r.sure.Flag(cmd)
	return cmdutil.Changes(cmdutil.MessageIDFlag(cmd), "to", "resume")
}

// many reports whether a job is wanted, not single dead letters.
func (r *resubmission) many() bool { return len(r.seqs) == 0 }

// read refuses what cannot be meant together before anything is asked of the broker.
func (r *resubmission) read(cmd *cobra.Command, args []string) (err error) {
	chosen := r.all || r.choice.Given()
	switch {
	case len(args) == 0 || len(args) == 1 && !chosen && r.resume == "":
		return cmdutil.Usagef("name the path and at least one sequence number, or choose with --all, --group, --version, --where, --since or --until: %s", cmd.UseLine())
	case r.resume != "" && (chosen || r.dryRun || len(args) > 1):
		return cmdutil.Usagef("--resume continues with the original selection: remove the other arguments, or start a new resubmit without --resume")
	case len(args) > 1 && (chosen || r.dryRun || r.rate.PerSecond > 0):
		return cmdutil.Usagef("sequence numbers cannot be combined with --all, --dry-run, --rate or filter flags")
	case r.to != "" && (r.resume != "" || r.rate.PerSecond > 0):
		return cmdutil.Usagef("--to takes neither --resume nor --rate: repeat an interrupted command, and limit the rate of the target queue")
	case r.all && r.choice.Given():
		return cmdutil.Usagef("--all means every dead letter: remove it to use filter flags")
	}
	if err := r.choice.Read(); err != nil {
		return err
	}
	if r.seqs, err = cmdutil.ParseSequences(args[1:]); err != nil {
		return err
	}
	if err := cmdutil.ExpectMessageIDs(cmd, r.seqs...); err != nil || len(r.seqs) == 1 || r.dryRun || r.resume != "" {
		return err
	}
	if r.many() {
		return r.sure.Require("resubmits multiple dead letters")
	}
	return r.sure.Require("resubmits " + english.Plural(len(r.seqs), "dead letter"))
}

// resubmitEach tries each, with a line for each.
func (r *resubmission) resubmitEach(cmd *cobra.Command, c *cmdutil.Link, path string) error {
	p := r.out.Rows(cmd, "DEAD LETTER", "NEW SEQ", "MESSAGE ID", "ERROR")
	t := term.Tally{All: len(r.seqs), Noun: "dead letter", Verb: "resubmitted"}
	progress := r.out.Progress("resubmitting", len(r.seqs))
	results, err := c.Admin.Resubmit(cmd.Context(), api.ResubmitRequest{Path: path, SequenceNumbers: r.seqs, To: r.to, Progress: progress.Add})
	progress.End()
	for _, result := range results {
		t.Note(result.Err)
		resubmitRow(r.out, p, result)
	}
	writeErr := p.End("")
	return cmp.Or(t.Result(cmd.Context(), err), writeErr)
}

// resubmitRow prints the result for one dead letter.
func resubmitRow(out *term.Console, p *term.Printer, result api.Resubmitted) {
	text := ""
	if result.Err != nil {
		redacted := out.RedactedError(result.Err)
		result.Error, text = &redacted, redacted.Message
	}
	p.Row(result, result.DeadLetter, result.SequenceNumber, result.MessageID, text)
}
