package jobcmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/internal/text/timestamp"
)

// searchFlags select jobs.
type searchFlags struct {
	where        cmdutil.ConditionFlags
	since, until string

	queue  string
	filter api.JobFilter
	words  string
}

func (s *searchFlags) add(cmd *cobra.Command) {
	f := cmd.Flags()
	s.where.Flag(cmd)
	f.Lookup("where").Usage = `only jobs whose properties match this condition, such as "customer = 'ada'" (see parley docs filters)`
	f.StringVar((*string)(&s.filter.Status), "status", "", "only jobs with this status: scheduled, queued, running, retrying, waiting, completed, failed or cancelled")
	f.StringVar(&s.filter.Type, "type", "", "only jobs of this message type")
	f.StringVar(&s.filter.IDPrefix, "id-prefix", "", "only jobs whose id begins with this")
	cmdutil.VersionFlag(cmd, &s.filter.Version, "only jobs that this version of the plugin completed or failed, and workflows that are pinned to it: a prefix of its digest")
	f.StringVar(&s.since, "since", "", "only jobs created since this time: a duration (15m), a time of day (02:30) or a timestamp (2026-01-31T02:00:00Z)")
	f.StringVar(&s.until, "until", "", "only jobs created before this time; same formats as --since")
	f.StringVar(&s.words, "search", "", "only jobs that have all these words in their id, type, properties, input or errors, in any case")
	cmdutil.Selects(cmd, "status", "type", "id-prefix", "since", "until", "search")
}

// read takes the optional argument QUEUE.
func (s *searchFlags) read(args []string) (err error) {
	s.queue = cmp.Or(args...)
	now := time.Now()
	if s.filter.Since, err = timestamp.ParseTime("--since", s.since, now); err != nil {
		return err
	}
	s.filter.Until, err = timestamp.ParseTime("--until", s.until, now)
	s.filter.Condition = s.where.Condition
	return cmp.Or(err, s.where.Check())
}

// jobRows has a column for the queue unless the search names one.
func (g commands) jobRows(cmd *cobra.Command, s *searchFlags) (*term.Printer, func([]api.Job)) {
	first := min(len(s.queue), 1)
	p := g.Out.Rows(cmd, []string{"QUEUE", "JOB ID", "STATUS", "TYPE", "ATTEMPTS", "CREATED", "PROGRESS", "WAITS FOR", "ERROR"}[first:]...)
	return p, func(jobs []api.Job) {
		for _, job := range jobs {
			status := statusText(&job)
			if job.RerunAs != "" {
				status += " (was rerun)"
			}
			cells := []any{job.Queue, job.ID, status, job.MessageType, job.Attempts, job.CreatedTime, job.Stored.Progress, job.WaitsFor, term.FirstFrame(job.Error.String())}
			p.Row(job, cells[first:]...)
		}
	}
}

func (g commands) list() *cobra.Command {
	var s searchFlags
	var limit int
	cmd := &cobra.Command{
		Use:   "list [QUEUE]",
		Short: "List or search the jobs of one queue or all, newest first",
		PreRunE: func(_ *cobra.Command, args []string) error {
			return cmp.Or(cmdutil.Positive("--max", limit), s.read(args))
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			if repeat := g.Settings.CheckRepeats(cmd); repeat != nil {
				problem, _ := broker.Explain(repeat)
				g.Out.Warn(problem + "; using the last") // not an error, because the command changes nothing
			}
			p, addRows := g.jobRows(cmd, &s)
			req := api.JobSearchRequest{Queue: s.queue, Filter: s.filter, Words: s.words}
			var searchedSince api.Time
			var warned string
			for left := limit; left > 0 && p.Err == nil; {
				req.Max = min(left, model.MaxJobPage)
				page, err := c.Admin.SearchJobs(cmd.Context(), req)
				if err != nil {
					_ = p.Flush()
					return err
				}
				if addRows(page.Jobs); page.Incomplete != "" && page.Incomplete != warned {
					g.Out.Warn(page.Incomplete)
					warned = page.Incomplete
				}
				searchedSince = cmp.Or(page.SearchedSince, searchedSince)
				if left, req.Cursor = left-len(page.Jobs), page.Next; page.Next == "" {
					break
				}
			}
			if err := p.End(s.nothingFound()); err != nil || p.JSON {
				return err
			}
			if isSearch := s.words+s.filter.Where+s.filter.Version != ""; isSearch && !searchedSince.Time().IsZero() {
				if err := term.Printf(cmd.OutOrStdout(), "searched back to %s\n", searchedSince.Time().UTC().Format(time.RFC3339)); err != nil {
					return err
				}
			}
			if req.Cursor == "" {
				return nil
			}
			return term.Printf(cmd.OutOrStdout(), "there may be more: raise --max\n")
		}),
	}
	s.add(cmd)
	cmd.Flags().IntVar(&limit, "max", api.DefaultPageSize, "maximum number of jobs")
	return cmd
}

func (s *searchFlags) nothingFound() string {
	text := "no matching jobs on " + cmp.Or(s.queue, "any queue")
	if s.filter.Where != "" {
		text += "; --where reads a job's properties, not its input or status"
	}
	return text
}

var whySkipped = map[string]string{
	api.JobsCancel: "they have ended, or are being cancelled",
	api.JobsRetry:  "it takes jobs that are in backoff or have a dead letter; use rerun for others that have ended",
	api.JobsRerun:  "it takes jobs that have ended, were not rerun before and are not children; use retry for those with a dead letter",
	api.JobsForget: "they have not ended, or have a dead letter; wait for them, or cancel them first",
}

func (g commands) bulk() *cobra.Command {
	var s searchFlags
	var dryRun, all bool
	var rate cmdutil.RateFlag
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "bulk cancel|retry|rerun|forget [QUEUE]",
		Short: "Cancel, retry, rerun or erase the jobs that a search finds",
		Long: `Cancel, retry, rerun or erase the jobs that a search finds, in all queues or in one. Jobs that start later are left alone.
A rerun also leaves out children, and jobs whose id has been used again.
--search takes only whole words, so al@example.com leaves sal@example.com; '*al@example.com*' takes both.

forget erases finished jobs as parley job forget does, also from the history, and names what remains. It needs the role manage.

The work runs for as long as this command does. The console and parley bulk can watch, cancel and resume it from anywhere.`,
		Args: cmdutil.Between(1, "ACTION", "QUEUE"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			if err := s.read(args[1:]); err != nil || dryRun {
				return err
			}
			if err := sure.Require("acts on multiple jobs"); err != nil || args[0] == api.JobsForget { // forget never takes all
				return err
			}
			return cmdutil.RequireAll(api.BulkRequest{Queue: s.queue, Jobs: &api.BulkJobsRequest{Filter: s.filter, Words: s.words}, All: all})
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			jobs := api.BulkJobsRequest{Action: args[0], Filter: s.filter, Words: s.words}
			preview, err := c.Admin.PreviewBulkJobs(cmd.Context(), s.queue, jobs)
			if err != nil {
				return err
			}
			g.Out.WarnAll(preview.Incomplete)
			g.Out.WarnAll(preview.Warnings...)
			if preview.Partial.Count > 0 {
				g.Out.Warn(preview.Partial.Warning())
			}
			if skipped := preview.Matched - preview.Eligible; skipped > 0 {
				g.Out.Warn(fmt.Sprintf("%s skips %s: %s", jobs.Action, english.Plural(skipped, "matching job"), whySkipped[jobs.Action]))
			}
			summary := fmt.Sprintf("%s %d of %s", jobs.Action, preview.Eligible, english.Plural(preview.Matched, "matching job"))
			if dryRun {
				return g.printPreview(cmd, &s, &preview, summary)
			}
			if preview.Eligible > 0 {
				if err := sure.Ask("will %s", summary); err != nil {
					return err
				}
			}
			jobs.Filter.Until = preview.Until.Time()
			req := api.BulkRequest{Queue: s.queue, Jobs: &jobs, Rate: rate.PerSecond, Expected: preview.Eligible, All: all}
			return cmdutil.RunBulk(g.Out, cmd, c.Admin.StartBulkAction, req)
		}),
	}
	s.add(cmd)
	sure.Flag(cmd)
	cmdutil.AllFlag(cmd, &all)
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only count the jobs, and show the newest")
	cmd.Flags().Var(&rate, "rate", "rate limit, such as 50/s or 100/m (default: unlimited)")
	return cmd
}

func (g commands) printPreview(cmd *cobra.Command, s *searchFlags, preview *api.BulkJobsPreview, summary string) error {
	p, addRows := g.jobRows(cmd, s)
	if p.JSON {
		return g.Out.Object(cmd, preview)
	}
	addRows(preview.Sample)
	return cmp.Or(p.Flush(), term.Printf(cmd.OutOrStdout(), "would %s\n", summary))
}
