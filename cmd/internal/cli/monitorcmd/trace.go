package monitorcmd

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/text/english"
)

// trace shows what became of a message, without any collector.
func (g commands) trace() *cobra.Command {
	var queue string
	cmd := &cobra.Command{
		Use:   "trace MESSAGE_ID|TRACE_ID",
		Short: "Trace a message: its attempts, effects and current location",
		Long: `Trace a message: its attempts, the messages its handlers sent and their outcomes, and its current location, with the
command to act on it. WAITED is the time in the queue before an attempt, without delays and backoffs.

Attempts that did not commit, and all later ones at their messages, are kept for 24 hours, about 10,000 per queue and 300 for
a template's plugin. A message that has left its queue, and whose ending is not kept, has the outcome unknown. Other
commits and sends are kept only if their trace is sampled, which requires a collector or OTEL_TRACES_SAMPLER=always_on
on hosts and senders. Slow attempts are kept too, and under dev all are. A plugin's attempt shows its HTTP calls, SQL
and own spans. A waiting or dead-lettered message is found, with its last ten failures, if it is among the oldest or
newest 2,000 of its queue. --queue searches one queue in full.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			steps, err := c.Admin.Trace(cmd.Context(), api.TraceRequest{ID: args[0], Queue: queue})
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "WHAT", "TIME", "WAITED", "OUTCOME", "ERROR", "WHAT TO DO")
			var failures []api.PluginFailure
			for i, step := range steps {
				if step.Failure != nil {
					failures = append(failures, *step.Failure)
				}
				p.Row(step, branch(steps, i)+summary(steps, i), step.Time.Time(), waited(&step), outcome(&step), step.Text, step.Command)
			}
			if err := p.End(""); err != nil || p.JSON {
				return err
			}
			return term.WriteLastOutput(cmd.OutOrStdout(), failures)
		}),
	}
	cmd.Flags().StringVar(&queue, "queue", "", "search only this queue for a waiting or dead-lettered message, but all of it")
	return cmd
}

func outcome(step *api.TraceStep) string {
	if step.Span != nil && step.Span.HTTPStatus != 0 {
		return strconv.Itoa(step.Span.HTTPStatus)
	}
	return step.Outcome + step.Status
}

func waited(step *api.TraceStep) string {
	if step.Wait < 0.001 { // the resolution of Redis's clock
		return ""
	}
	return english.Seconds(step.Wait)
}

// summary adds durations where spans say how an attempt spent its time.
func summary(steps []api.TraceStep, i int) string {
	const longestName = 80
	step := &steps[i]
	hasSpans := step.Step == model.StepAttempt && i+1 < len(steps) && steps[i+1].Span != nil
	if step.Span == nil && !hasSpans {
		return step.Summary
	}
	precision := 100 * time.Microsecond
	if step.Duration >= 100*time.Millisecond {
		precision = time.Millisecond
	}
	return fmt.Sprintf("%s (%v)", english.Truncate(step.Summary, longestName), max(step.Duration.Round(precision), precision))
}

// branch stands in front of what line i says, below something else: the lines of a tree.
func branch(lines []api.TraceStep, i int) string {
	b := ""
	for depth := 1; depth <= lines[i].Depth; depth++ {
		own := depth == lines[i].Depth
		switch goesOn := another(lines[i+1:], depth); {
		case own && goesOn:
			b += "├─ "
		case own:
			b += "└─ "
		case goesOn:
			b += "│  "
		default:
			b += "   "
		}
	}
	return b
}

// another reports whether a line of that depth follows below the same one.
func another(rest []api.TraceStep, depth int) bool {
	for i := range rest {
		if rest[i].Depth <= depth {
			return rest[i].Depth == depth
		}
	}
	return false
}
