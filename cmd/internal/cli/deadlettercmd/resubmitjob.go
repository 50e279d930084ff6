package deadlettercmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
)

// anyJob is --resume without a name.
const anyJob = "any"

// run begins a job, or goes on with one, until it has ended.
func (r *resubmission) run(cmd *cobra.Command, c *cmdutil.Link, path string) error {
	job, err := r.job(cmd, c, path)
	if err != nil {
		return err
	}
	if r.dryRun {
		return r.out.Object(cmd, api.ResubmitSummary{Path: path, Letters: job.Letters, DryRun: true}, "path", path, "would be resubmitted", job.Letters)
	}
	if r.resume == "" && job.Letters > 0 {
		if err := r.sure.Ask("resubmits %s of %s", english.Plural(job.Letters, "dead letter"), path); err != nil {
			return err
		}
	}
	p := r.out.Rows(cmd, "DEAD LETTER", "NEW SEQ", "MESSAGE ID", "ERROR")
	t := term.Tally{All: int(job.Letters), Done: int(job.Moved), Refused: int(job.Refused), Noun: "dead letter", Verb: "resubmitted"}
	far := r.out.Progress("resubmitting the dead letters of "+path, t.All)
	far.Add(t.Done + t.Refused)
	planned := job
	job, done, err := c.Admin.RunResubmit(cmd.Context(), planned, api.ResubmitOptions{Rate: r.rate.PerSecond, Each: func(result api.Resubmitted) {
		far.Add(1)
		if t.Note(result.Err); result.Err != nil {
			resubmitRow(r.out, p, result)
		}
	}})
	far.End()
	r.out.WarnSkipped(done.Skipped)
	writeErr := p.End("")
	if err != nil {
		err = t.Result(cmd.Context(), err)
		if hasBegun := !job.Began.Time().IsZero() || t.Done+t.Refused > 0; hasBegun { // a lost connection returns no job
			err = fmt.Errorf("%w; then resume with %s", err, resumeCommand(path, planned.Name))
		}
		return err
	}
	done.Path = path
	writeErr = cmp.Or(writeErr, r.out.Object(cmd, done, "path", path, "resubmitted", job.Moved, "rejected", job.Refused))
	return cmp.Or(t.Result(cmd.Context(), nil), writeErr)
}

// resumeCommand puts the job's name into the pattern, since --resume takes it only after =. It has no odd character.
func resumeCommand(path, job string) string {
	return english.Command("deadletter resubmit %s --resume="+job, path)
}

// warnOfOpenJobs is for somebody who repeats a killed command, and would not know that its job is still listed as unfinished.
func (r *resubmission) warnOfOpenJobs(cmd *cobra.Command, c *cmdutil.Link, path string) {
	jobs, _ := c.Admin.ResubmitJobs(cmd.Context(), path) // the new one is right without this note
	for _, job := range jobs {
		r.out.Warn(fmt.Sprintf("a resubmit that %s began has not finished (%d of %d), and this starts another; %s continues that one",
			job.Client, job.Moved+job.Refused, job.Letters, resumeCommand(path, job.Name)))
	}
}

// job returns the job that --resume names, or plans a new one.
func (r *resubmission) job(cmd *cobra.Command, c *cmdutil.Link, path string) (api.ResubmitJob, error) {
	if r.resume == "" {
		r.warnOfOpenJobs(cmd, c, path)
		defer r.out.Progress("reading the dead letters of "+path, 0).End()
		return c.Admin.PlanResubmit(cmd.Context(), path, r.choice.Filter)
	}
	jobs, err := c.Admin.ResubmitJobs(cmd.Context(), path)
	if err != nil {
		return api.ResubmitJob{}, err
	}
	var choices []string
	for _, job := range jobs {
		if job.Name == r.resume || r.resume == anyJob && len(jobs) == 1 {
			return job, nil
		}
		choices = append(choices, fmt.Sprintf("--resume=%s (%d of %d, begun %s by %s)", job.Name, job.Moved+job.Refused, job.Letters, term.Cell(job.Began), job.Client))
	}
	if len(jobs) == 0 {
		return api.ResubmitJob{}, broker.ErrUnknownMessage.With("no resubmit of %s was interrupted: start a new one without --resume", path)
	}
	return api.ResubmitJob{}, cmdutil.Usagef("choose which resubmit of %s to resume: %s", path, strings.Join(choices, ", "))
}
