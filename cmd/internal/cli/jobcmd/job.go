// Package jobcmd has the command job.
package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/diagnose/jobview"
	"parley/internal/model"
	"parley/internal/runner/native"
	"parley/internal/server/remote"
)

type commands cmdutil.Deps

const defaultPriority = 5

// Command returns the command "job".
func Command(d cmdutil.Deps) *cobra.Command {
	g, withHistory, changes := commands(d), cmdutil.WithHistoryFlag, cmdutil.Changes
	return cmdutil.Group("job", "Start, find, await, signal, cancel and rerun jobs and workflows",
		changes(g.start(), "id", "at", "delay", "debounce", "signal", "signal-key"), withHistory(g.wait()), withHistory(g.output()), withHistory(g.list()),
		withHistory(g.show()),
		changes(g.signal(), "key", "body-file"), changes(g.cancel()), changes(g.upgrade(), "module", "config"), changes(withHistory(g.rerun()), "from", "body", "body-file"),
		changes(withHistory(g.bulk())), changes(withHistory(g.forget()), "uid"), changes(g.retry(), "result-file"))
}

// onJob makes a command that calls a use case on one job, and prints the job.
func (g commands) onJob(verb, short, more string, do func(*remote.UseCases, context.Context, api.JobRef) (api.Job, error)) *cobra.Command {
	var uid string
	cmd := &cobra.Command{
		Use:   verb + " QUEUE ID",
		Short: short,
		Long:  short + "." + more,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			job, err := do(c.Admin, cmd.Context(), api.JobRef{Queue: args[0], ID: args[1], UID: uid})
			if err != nil {
				return err
			}
			if err := g.print(cmd, &job); err != nil || verb != "show" {
				return err
			}
			return g.printLastOutput(cmd, c.Admin, &job)
		}),
	}
	uidFlag(cmd, &uid)
	return cmd
}

func uidFlag(cmd *cobra.Command, uid *string) {
	cmd.Flags().StringVar(uid, "uid", "", "which of the jobs that had this id (default: the oldest unfinished one, or else the latest)")
	cmdutil.Selects(cmd, "uid")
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
	pairs = append(pairs, conversationPairs(job)...)
	pairs = append(pairs, "duplicate", term.When(job.Duplicate, "nothing was started: this job already has the id"))
	pairs = append(pairs, startPairs(job)...)
	progress, result := job.Stored.Progress, job.Stored.Result
	pairs = append(pairs, "progress", term.When(progress != nil, progress), "result", term.When(result != nil, result))
	failure := jobview.SplitError(job.Error.String())
	pairs = append(pairs, "error", failure.Message, "reason", failure.Reason, "children", jobview.CountsText(job.Children))
	_, warnings := jobview.SplitWarnings(job)
	pairs = append(pairs, term.Lines("warning", warnings)...)
	if job.Version == "" || len(job.AttemptHistory) > 0 { // a workflow counts them for each step
		pairs = append(pairs, "attempts", job.Attempts)
	}
	for _, a := range job.AttemptHistory {
		pairs = append(pairs, "  failed", fmt.Sprintf("%s, %s", term.Cell(a.Time), errorText(a.Outcome+": "+a.Text)))
	}
	if job.Parent != nil {
		pairs = append(pairs, "parent", job.Parent.Queue+" "+job.Parent.ID)
	}
	if version := model.ShortDigest(cmp.Or(job.Version, job.EndedBy)); version != model.ShortDigest(native.Digest) {
		pairs = append(pairs, "version", version)
	}
	due := term.UnlessZero(job.ScheduledTime.Time())
	if job.Status == broker.JobWaiting { // it may be only the next check on its children; the timeline has the deadlines
		due = nil
	}
	pairs = append(pairs, "waits for uid", job.After, "also cancelled uid", job.AlsoCancelled, "trace id", job.TraceID,
		"created", job.CreatedTime, "due", due, "started", term.UnlessZero(job.StartedTime.Time()), "finished", term.UnlessZero(job.FinishedTime.Time()))
	if err := g.Out.Object(cmd, job, pairs...); err != nil {
		return err
	}
	return g.printSteps(cmd, job)
}

// errorText has the user's error before Parley's reason codes.
func errorText(text string) string { return jobview.SplitError(term.FirstFrame(text)).String() }

// startPairs say what a job was started with.
func startPairs(job *api.Job) []any {
	pairs := []any{"rerun of uid", job.RerunOf, "rerun from", job.RerunFrom, "rerun as uid", job.RerunAs}
	pairs = append(pairs, "priority", term.When(job.Priority != defaultPriority, job.Priority))
	if job.InputKept == nil {
		return pairs
	}
	pairs = append(pairs, "type", term.When(job.MessageType != broker.TypeDefault, job.MessageType))
	for _, name := range slices.Sorted(maps.Keys(job.Properties)) {
		if !broker.TraceProperty(name) {
			pairs = append(pairs, "property", name+"="+job.Stored.Input.Properties[name])
		}
	}
	if unread, _ := jobview.SplitWarnings(job); unread != "" {
		return append(pairs, "input", "("+unread+")")
	} else if !*job.InputKept {
		return append(pairs, "input", "(no input was kept)")
	}
	return append(pairs, "input", job.Stored.Input.Body)
}
