package jobcmd

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/server/remote"
)

func (g commands) output() *cobra.Command {
	var req api.JobOutputRequest
	var follow bool
	cmd := &cobra.Command{
		Use:   "output QUEUE ID",
		Short: "Print a job's output",
		Long: `Print a job's output, without that of attempts that have failed. With -o json it prints every event and its position.

With --follow it exits with 6 if the job fails, and with 7 if it is cancelled. It warns when an attempt fails whose text it has printed.
If that text went to a file or pipe, it exits with 1 once the job has completed.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			req.Queue, req.ID = args[0], args[1]
			var stored []api.JobOutput
			for more := true; more; {
				page, err := c.Admin.JobOutput(cmd.Context(), req)
				if err != nil {
					return err
				}
				stored, req.After, more = append(stored, page.Events...), page.Position, page.More
			}
			if !g.Out.Settings.JSON() {
				stored = withoutFailedAttempts(stored)
			}
			p := outputPrinter{out: g.Out, cmd: cmd, follows: follow}
			defer p.endLine()
			for _, event := range stored {
				if err := p.print(event); err != nil || event.Type == broker.OutputEnd {
					return err
				}
			}
			if !follow {
				return nil
			}
			return p.follow(c, req)
		}),
	}
	uidFlag(cmd, &req.UID)
	cmd.Flags().StringVar(&req.After, "after", "", "resume after this position (default: the start)")
	cmd.Flags().BoolVar(&follow, "follow", false, "print new output until the job ends")
	return cmd
}

// withoutFailedAttempts keeps an attempt that began before these events, because its reader has to learn that it failed.
func withoutFailedAttempts(events []api.JobOutput) []api.JobOutput {
	began, failed := map[int]bool{}, map[int]bool{}
	for _, e := range events {
		began[e.Attempt] = began[e.Attempt] || e.Type == broker.OutputAttempt
		failed[e.Attempt] = e.Type == broker.OutputDiscard
	}
	return slices.DeleteFunc(events, func(e api.JobOutput) bool {
		concernsLaterAttempts := e.Reason == "limit"
		return began[e.Attempt] && failed[e.Attempt] && !concernsLaterAttempts
	})
}

type outputPrinter struct {
	out     *term.Console
	cmd     *cobra.Command
	follows bool
	inLine  bool // a terminal's cursor
	spoiled bool // a file or pipe has text that should be discarded
}

func (p *outputPrinter) follow(c *cmdutil.Link, req api.JobOutputRequest) error {
	ctx := p.cmd.Context()
	err := remote.Reconnecting(ctx, p.out.Warn, func() error {
		return c.Admin.FollowJobOutput(ctx, req, func(event api.JobOutput) error {
			req.After = event.Position
			return p.print(event)
		})
	})
	if ctx.Err() != nil {
		return fmt.Errorf("%w: the job goes on; resume with --after %s", api.ErrInterrupted, req.After)
	}
	return err
}

var truncations = map[string]string{
	"limit":  "a job may write 4 MiB",
	"quota":  "the queue's max_size is reached",
	"memory": "Redis is full",
	"lost":   "a chunk was lost, as in a failover of Redis",
}

func (p *outputPrinter) print(e api.JobOutput) (err error) {
	switch {
	case p.out.Settings.JSON():
		err = term.WriteJSON(p.cmd.OutOrStdout(), e)
	case e.Type == broker.OutputChunk:
		err = p.write(e.Text)
	case e.Type == broker.OutputDiscard:
		p.warn("the attempt did not succeed; discard its output")
	case e.Type == broker.OutputTruncated:
		p.warn("the output is truncated: " + truncations[e.Reason])
	case e.Type == broker.OutputReset:
		p.warn("Redis has lost some of the output, so it starts over")
	}
	takesTextBack := e.Type == broker.OutputDiscard || e.Type == broker.OutputReset
	switch {
	case takesTextBack && !p.out.Settings.JSON():
		p.spoiled = term.WidthOf(p.cmd.OutOrStdout()) == 0
	case p.follows && p.spoiled && e.Status == broker.JobCompleted:
		return errors.New("the job has completed, but some printed text was discarded later; run the command again for the clean output")
	case p.follows && e.Status == broker.JobFailed:
		return errFailed.With("parley job show has its error")
	case p.follows && e.Status == broker.JobCancelled:
		return errCancelled
	}
	return err
}

var betweenLayout = regexp.MustCompile(`[^\n\t]+`)

// write gives a pipe the exact bytes, and escapes control characters for a terminal.
func (p *outputPrinter) write(text string) error {
	if term.WidthOf(p.cmd.OutOrStdout()) > 0 {
		text, p.inLine = betweenLayout.ReplaceAllStringFunc(text, term.Visible), !strings.HasSuffix(text, "\n")
	}
	return term.WriteText(p.cmd.OutOrStdout(), text)
}

func (p *outputPrinter) endLine() {
	if p.inLine {
		_ = p.write("\n") // it is only cosmetic
	}
}

func (p *outputPrinter) warn(text string) {
	p.endLine()
	p.out.Warn(text)
}
