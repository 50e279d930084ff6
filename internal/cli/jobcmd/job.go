// Package jobcmd has the command job.
package jobcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/host/native"
	"parley/internal/cli/cmdutil"
	"parley/internal/cli/term"
)

type commands cmdutil.Deps

// Command returns the command "job".
func Command(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("job", "Start, await, signal, cancel and retry jobs and workflows",
		g.start(), g.wait(), g.list(),
		g.onJob("show", "Show a job's status, progress, result and attempts, and a workflow's timeline", "", (*admin.Admin).JobWithSteps),
		g.signal(), g.cancel(), g.upgrade(),
		g.onJob("retry", "Resubmit a failed job, or end the backoff of a retrying one", "", (*admin.Admin).RetryJob))
}

// onJob makes a command that calls a use case on one job, and prints the job.
func (g commands) onJob(verb, short, more string, do func(*admin.Admin, context.Context, api.JobRef) (api.Job, error)) *cobra.Command {
	var uid string
	cmd := &cobra.Command{
		Use:   verb + " QUEUE ID",
		Short: short,
		Long:  short + "." + more,
		Args:  cmdutil.Exactly("QUEUE", "ID"),
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			job, err := do(c.Admin, cmd.Context(), api.JobRef{Queue: args[0], ID: args[1], UID: uid})
			if err != nil {
				return err
			}
			return g.print(cmd, &job)
		}),
	}
	uidFlag(cmd, &uid)
	return cmd
}

func uidFlag(cmd *cobra.Command, uid *string) {
	cmd.Flags().StringVar(uid, "uid", "", "which of the jobs that had this id (default: the oldest unfinished one, or else the latest)")
}

func (g commands) list() *cobra.Command {
	var status string
	var limit int
	cmd := &cobra.Command{
		Use:     "list QUEUE",
		Short:   "List the jobs of a queue, newest first, without their results",
		Args:    cmdutil.Exactly("QUEUE"),
		PreRunE: func(*cobra.Command, []string) error { return cmdutil.Positive("--max", limit) },
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			p := g.Out.Rows(cmd, "JOB ID", "STATUS", "ATTEMPTS", "CREATED", "PROGRESS", "WAITS FOR", "ERROR")
			req := api.JobsRequest{Queue: args[0], Status: broker.JobStatus(status)}
			for left := limit; left > 0 && p.Err == nil; {
				req.Max = min(left, broker.MaxJobPage)
				page, err := c.Admin.Jobs(cmd.Context(), req)
				if err != nil {
					_ = p.Flush()
					return err
				}
				for _, job := range page.Jobs {
					p.Row(job, job.ID, statusText(&job), job.Attempts, job.CreatedTime, job.Stored.Progress, job.WaitsFor, term.FirstFrame(job.Error.String()))
				}
				if left, req.Cursor = left-len(page.Jobs), page.Next; page.Next == "" {
					break
				}
			}
			if err := p.End("no matching jobs on " + args[0]); err != nil || p.JSON || req.Cursor == "" {
				return err
			}
			return term.Printf(cmd.OutOrStdout(), "there may be more: raise --max\n")
		}),
	}
	cmd.Flags().StringVar(&status, "status", "", "only jobs with this status: scheduled, queued, running, retrying, waiting, completed, failed or cancelled")
	cmd.Flags().IntVar(&limit, "max", api.DefaultPageSize, "maximum number of jobs")
	return cmd
}

func statusText(job *api.Job) string {
	if job.Cancelling {
		return string(job.Status) + " (cancelling)"
	}
	return string(job.Status)
}

func (g commands) print(cmd *cobra.Command, job *api.Job) error {
	pairs := []any{"id", job.ID, "uid", job.UID, "status", statusText(job)}
	if job.Stored.DeadLettered && job.WaitsFor != "" {
		pairs = append(pairs, "parked at", job.WaitsFor+"; job retry continues there")
	} else {
		pairs = append(pairs, "waits for", job.WaitsFor)
	}
	if job.Duplicate {
		pairs = append(pairs, "duplicate", "nothing was started: this job already has the id")
	}
	pairs = slices.Concat(pairs, dataPair("progress", job.Stored.Progress), dataPair("result", job.Stored.Result))
	pairs = append(pairs, "error", job.Error.String())
	if job.Version == "" || len(job.AttemptHistory) > 0 { // a workflow counts them for each step
		pairs = append(pairs, "attempts", job.Attempts)
	}
	for _, a := range job.AttemptHistory {
		pairs = append(pairs, "  failed", fmt.Sprintf("%s, %s: %s", term.Cell(a.Time), a.Outcome, term.FirstFrame(a.Text)))
	}
	if job.Parent != nil {
		pairs = append(pairs, "parent", job.Parent.Queue+" "+job.Parent.ID)
	}
	if job.Version != native.Digest {
		pairs = append(pairs, "version", broker.ShortDigest(job.Version))
	}
	due := ifSet(job.ScheduledTime)
	if job.Status == broker.JobWaiting { // it may be only the next check on its children; the timeline has the deadlines
		due = nil
	}
	pairs = append(pairs, "waits for uid", job.After, "also cancelled uid", job.AlsoCancelled, "trace id", job.TraceID,
		"created", job.CreatedTime, "due", due, "started", ifSet(job.StartedTime), "finished", ifSet(job.FinishedTime))
	if err := g.Out.Object(cmd, job, pairs...); err != nil {
		return err
	}
	return g.printSteps(cmd, job.Steps)
}

func dataPair(label string, data []byte) []any {
	if data == nil {
		return nil
	}
	return []any{label, data}
}

func ifSet(t api.Time) any {
	if t.Time().IsZero() {
		return nil
	}
	return t
}
