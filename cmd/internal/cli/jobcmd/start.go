package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/server/remote"
)

// How waiting for a job can end, other than with its completion. Each has its own exit code, so that a script can tell it from a failed command.
var (
	errFailed    = &broker.Error{Reason: "JobFailed", Exit: 6, Text: "the job failed"}
	errCancelled = &broker.Error{Reason: broker.ErrJobCancelled.Reason, Exit: 7, Text: "the job was cancelled"}
	errNotDone   = &broker.Error{Reason: "JobNotDone", Exit: 8, Text: "the job is not done"}
)

const waitExitCodes = `exits 0 if the job completed, 6 if it failed, 7 if it was cancelled and 8 if it is not done in time.
It prints the job in each case.`

func (g commands) start() *cobra.Command {
	var m cmdutil.MessageFlags
	var out broker.Outgoing
	var debounce, wait time.Duration
	var signal api.Signal
	var signalBody string
	var priority int
	cmd := &cobra.Command{
		Use:   "start QUEUE [--body S | --body-file F | -]",
		Short: "Start a job, and optionally wait for its result",
		Long: `Start a job, and optionally wait for its result. The body is given as for send.

If an unfinished job has the id, nothing is started, and that job is printed with duplicate set. --signal then goes
to that job, and otherwise to the new one, in one atomic step.

With --wait it ` + waitExitCodes,
		Args: cmdutil.Between(1, "QUEUE", "-"),
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			if signal.Body = []byte(signalBody); signal.Name == "" && (cmd.Flags().Changed("signal") || signalBody != "" || signal.Key != "") {
				return cmdutil.Usagef("the signal has no name: give --signal NAME")
			}
			if cmd.Flags().Changed("priority") && (priority < 1 || priority > 10) {
				return cmdutil.Usagef("--priority must be from 1 (last) to 10 (first), got %d", priority)
			}
			out, err = m.Message(cmd, args[1:])
			out.Debounce, out.Priority = debounce, priority
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			var withSignal *api.Signal
			if signal.Name != "" {
				withSignal = &signal
			}
			job, err := c.Admin.StartJob(cmd.Context(), args[0], out, withSignal)
			switch {
			case err != nil:
				return err
			case cmd.Flags().Changed("wait"):
				return g.await(cmd, c, job, &wait, false)
			}
			return g.print(cmd, &job)
		}),
	}
	f := cmd.Flags()
	m.Flags(g.Out, cmd)
	f.StringVar(&m.ID, "id", "", "job id, unique among the queue's unfinished jobs (default: a new one)")
	f.Var(cmdutil.DurationFlag{To: &m.Delay}, "delay", "run the job after this duration")
	f.StringVar(&m.At, "at", "", "run the job at this timestamp, such as 2026-01-31T02:00:00Z")
	f.Var(cmdutil.DurationFlag{To: &debounce}, "debounce", "run the job once its --id has not been started for this duration, with the latest body")
	f.IntVar(&priority, "priority", 0, "from 1 (last) to 10 (first) (default: 5)")
	f.StringVar(&signal.Name, "signal", "", "also send this signal to the job with the --id, whether it is new or not")
	f.StringVar(&signalBody, "signal-body", "", "the signal's value, as JSON (default: none)")
	f.StringVar(&signal.Key, "signal-key", "", "idempotency key: a repeat with this id, signal and key does nothing")
	f.Var(cmdutil.DurationFlag{To: &wait}, "wait", "wait this long for the job to end (default: do not wait)")
	return cmd
}

func (g commands) wait() *cobra.Command {
	var uid string
	var wait time.Duration
	var follow bool
	cmd := &cobra.Command{
		Use:   "wait QUEUE ID",
		Short: "Wait for a job to end, and show its result",
		Long:  "Wait for a job to end, and show its result.\n\nIt " + waitExitCodes,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			job, err := c.Admin.Job(cmd.Context(), api.JobRef{Queue: args[0], ID: args[1], UID: uid})
			job.Input, job.InputBase64, job.InputKept = nil, nil, nil // as when it had to wait
			switch {
			case err != nil:
				return err
			case cmd.Flags().Changed("wait"):
				return g.await(cmd, c, job, &wait, follow)
			}
			return g.await(cmd, c, job, nil, follow)
		}),
	}
	uidFlag(cmd, &uid)
	cmd.Flags().Var(cmdutil.DurationFlag{To: &wait}, "wait", "give up after this duration (default: never)")
	cmd.Flags().BoolVar(&follow, "follow", false, "also print each change of status or progress")
	return cmd
}

// await prints the job once it is done, the limit has passed or the command is interrupted. A nil limit is none.
func (g commands) await(cmd *cobra.Command, c *cmdutil.Link, job api.Job, limit *time.Duration, follow bool) error {
	ctx := cmd.Context()
	if limit != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, *limit)
		defer cancel()
	}
	changes := g.Out.Rows(cmd, "STATUS", "ATTEMPTS", "PROGRESS")
	changes.Live = true
	var failed error
	if !job.Status.Done() {
		failed = remote.Reconnecting(ctx, g.Out.Warn, func() error {
			return c.Admin.WatchJob(ctx, job.JobRef, func(seen api.Job) error {
				seen.Duplicate = job.Duplicate
				if job = seen; follow && !job.Status.Done() {
					changes.Row(job, statusText(&job), job.Attempts, job.Stored.Progress)
				}
				return changes.Err
			})
		})
	}
	if changes.Err != nil {
		return changes.Err
	}
	switch {
	case job.Status == broker.JobFailed:
		failed = errFailed.With("%s", job.Error)
	case job.Status == broker.JobCancelled:
		failed = errCancelled
	case failed != nil && cmd.Context().Err() != nil:
		failed = fmt.Errorf("%w: job %q is still %s, and was not cancelled", api.ErrInterrupted, job.ID, job.Status)
	case failed != nil && ctx.Err() != nil:
		failed = errNotDone.With("%q is still %s after %v, and goes on; wait again with parley job wait", job.ID, job.Status, *limit)
	}
	return errors.Join(g.print(cmd, &job), failed)
}
