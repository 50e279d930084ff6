package monitorcmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// AuditCommand returns parley audit, for a command that ends with it.
func AuditCommand(d cmdutil.Deps) *cobra.Command { return commands(d).audit() }

// audit calls the store's audit: Audit only reads, Repair also mends.
func (g commands) audit() *cobra.Command {
	var repair bool
	cmd := &cobra.Command{
		Use:   "audit [QUEUE...]",
		Short: "Verify that every accepted message is in exactly one place",
		Long: `Verify that every accepted message is in exactly one place: scan the keys of each queue and its sub-queues, and compare
them with the counters. It also checks that each version of a plugin has its module. The scan is incremental and safe
while hosts are running.

A difference is reported only if it is seen twice while the queue is unchanged. A queue that changes during each of five
scans cannot be verified. Exits with 1 if a queue has differences or cannot be verified, and with 4 if the namespace has
no queues.

--repair corrects the counters, releases orphaned locks, requeues undeliverable messages in their original position, and
drops references to missing messages. It skips a queue that changes during the repair, and emits a repaired event for
each queue it fixes. It drops a version whose module is lost, if only a rollback would load it.`,
		Args: cobra.ArbitraryArgs,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			audit, what := c.Admin.Audit, "comparing"
			if repair {
				audit, what = c.Admin.Repair, "comparing and repairing"
			}
			progress := g.Out.Progress(what, 0)
			rep, err := audit(cmd.Context(), args)
			progress.End()
			if err != nil {
				return err
			}
			return g.printAudit(cmd, rep)
		}),
	}
	cmd.Flags().BoolVar(&repair, "repair", false, "fix the differences, and emit an event for each repaired queue")
	return cmd
}

// printAudit prints the differences, then what was looked at: a line of text,
// or as JSON the last object.
func (g commands) printAudit(cmd *cobra.Command, rep broker.AuditReport) error {
	p := g.Out.Rows(cmd, "QUEUE", "RULE", "WANT", "GOT", "OUTCOME")
	for _, d := range rep.Repaired {
		p.Row(convert.AuditDifference(d, "repaired"), d.Queue, d.Rule, d.Want, d.Got, "repaired")
	}
	for _, d := range rep.Differences {
		p.Row(convert.AuditDifference(d, "wrong"), d.Queue, d.Rule, d.Want, d.Got, "wrong")
	}
	if err := p.End(""); err != nil {
		return err
	}
	if err := g.Out.Result(cmd, convert.AuditSummary(rep), "%s\n", auditSummary(rep)); err != nil {
		return err
	}
	var errs []error
	if n := len(rep.Differences); n > 0 {
		errs = append(errs, fmt.Errorf("%s between stored messages and counters, or in stored modules; run parley audit --repair to fix them where possible", english.Plural(n, "difference")))
	}
	if n := len(rep.Unsettled); n > 0 {
		errs = append(errs, fmt.Errorf("not settled: %s changed during every scan and could not be verified; retry under lower load, or while its senders and hosts are stopped",
			strings.Join(rep.Unsettled, ", ")))
	}
	return errors.Join(errs...)
}

// auditSummary says in one line what was compared and what came of it.
func auditSummary(rep broker.AuditReport) string {
	outcome := "no difference"
	if n := len(rep.Differences); n > 0 {
		outcome = english.Plural(n, "difference")
	} else if len(rep.Unsettled) > 0 && len(rep.Repaired) == 0 {
		outcome = "incomplete"
	}
	if n := len(rep.Repaired); n > 0 {
		outcome = english.Plural(n, "difference") + " repaired, " + outcome + " left"
	}
	line := fmt.Sprintf("%s: %s, %s, %s compared", outcome, english.Plural(rep.Queues, "queue"), english.Plural(rep.Messages, "message"),
		english.Plural(rep.Conversations, "conversation"))
	if n := len(rep.Unsettled); n > 0 {
		line += fmt.Sprintf("; %d not settled", n)
	}
	return line
}
