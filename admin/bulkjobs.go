package admin

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/jobhistory"
	"parley/internal/text/english"
	"parley/internal/workflow/journal"
)

// bulkJobsPage is small, so that a job seldom changes between the search and the action.
const bulkJobsPage = 100

// eligibleFor says which jobs each action applies to. A rerun leaves out those that have had one, so that a repeated action does no
// work twice, and children, whose parents start their own.
var eligibleFor = map[string]func(*api.Job) bool{
	api.JobsCancel: func(j *api.Job) bool { return !hasEnded(j) && !j.Cancelling },
	api.JobsRetry:  func(j *api.Job) bool { return j.Retryable },
	api.JobsRerun:  func(j *api.Job) bool { return hasEnded(j) && j.RerunAs == "" && j.Parent == nil },

	api.JobsForget: hasEnded,
}

// isEligible leaves out a job of which the filter's version only failed an attempt, since another version has done its work.
func isEligible(jobs *api.BulkJobsRequest, job *api.Job) bool {
	wanted, version := jobs.Filter.Version, cmp.Or(job.Stored.Version, job.Stored.EndedBy)
	hasVersion := strings.HasPrefix(version, wanted) || version != "" && strings.HasPrefix(wanted, version)
	return hasVersion && eligibleFor[jobs.Action](job)
}

func hasEnded(j *api.Job) bool { return j.Status.Done() && !j.Stored.DeadLettered }

// PreviewBulkJobs counts the jobs that a bulk action would cancel, retry, rerun or forget, on one queue or on all. It changes nothing.
func (a *Admin) PreviewBulkJobs(ctx context.Context, queue string, jobs api.BulkJobsRequest) (api.BulkJobsPreview, error) {
	if err := a.pinBulkJobs(ctx, queue, &jobs); err != nil {
		return api.BulkJobsPreview{}, err
	}
	preview := api.BulkJobsPreview{Sample: []api.Job{}, Until: api.Time(jobs.Filter.Until)}
	var deadLetters, withoutInput, withoutResult int
	for req := (api.JobSearchRequest{Queue: queue, Filter: jobs.Filter, Words: jobs.Words, Max: model.MaxJobPage}); ; {
		page, err := a.searchWholeWords(ctx, req, historyFor(jobs.Action), &preview.Partial)
		preview.Matched += int64(len(page.Jobs))
		preview.Incomplete = cmp.Or(preview.Incomplete, page.Incomplete)
		for i := range page.Jobs {
			if !isEligible(&jobs, &page.Jobs[i]) {
				continue
			}
			if job := page.Jobs[i].Stored; jobs.Action == api.JobsCancel && job.DeadLettered {
				if deadLetters++; job.Input == nil {
					withoutInput++
				}
			}
			if jobs.Action == api.JobsRetry && strings.Contains(page.Jobs[i].Stored.Error, journal.SupplyNote) {
				withoutResult++
			}
			if preview.Eligible++; len(preview.Sample) < maxBulkSample {
				preview.Sample = append(preview.Sample, page.Jobs[i])
			}
		}
		if req.Cursor = page.Next; err != nil || page.Next == "" {
			if preview.Warnings = cancelWarnings(deadLetters, withoutInput); withoutResult > 0 {
				preview.Warnings = append(preview.Warnings, "the retry repeats a step whose body has run in "+english.Plural(withoutResult, "job")+
					"; parley job retry --result goes on without that")
			}
			return preview, err
		}
	}
}

func cancelWarnings(deadLetters, withoutInput int) (warnings []string) {
	if deadLetters > 0 {
		warnings = append(warnings, "the cancel deletes "+english.Plural(deadLetters, "dead letter")+" of failed jobs, which then cannot be retried")
	}
	if withoutInput > 0 {
		warnings = append(warnings, "the dead letter is the only copy of the input of "+english.Plural(withoutInput, "job")+
			" (see jobs.keep_input), so that is gone for good and no rerun is possible; parley deadletter export saves it")
	}
	return warnings
}

// pinBulkJobs validates an action, and ends its time range now, so that it never covers later jobs.
func (a *Admin) pinBulkJobs(ctx context.Context, queue string, jobs *api.BulkJobsRequest) error {
	if _, err := a.searchJobs(ctx, api.JobSearchRequest{Queue: queue, Filter: api.JobFilter{Status: jobs.Filter.Status}, Max: 1}, withoutHistory); err != nil {
		return err
	}
	if eligibleFor[jobs.Action] == nil {
		return broker.ErrInvalid.With("unknown action on jobs %.60q; use cancel, retry, rerun or forget", jobs.Action)
	}
	switch words, err := jobhistory.ParseWords(jobs.Words); {
	case err != nil:
		return err
	case jobs.Words != "" && len(words) == 0:
		return broker.ErrInvalid.With("the search has no words: give it some, or leave it out")
	case jobs.Action == api.JobsForget && len(words) == 0 && jobs.Filter.IsZero():
		return broker.ErrInvalid.With("forget needs a search or a filter, so that it does not erase all finished jobs by mistake")
	}
	now, err := a.broker.BulkState().Now(ctx)
	if err != nil {
		return err
	}
	if end := now.Truncate(time.Millisecond).Add(time.Millisecond); jobs.Filter.Until.IsZero() || jobs.Filter.Until.After(end) {
		jobs.Filter.Until = end
	}
	_, _, err = compileJobFilter(jobs.Filter)
	return err
}

func (r *bulkRun) prepareJobs(ctx context.Context) (err error) {
	req := &r.req
	if req.Purge || req.Job != "" || req.SequenceNumbers != nil || !req.Filter.IsZero() {
		return broker.ErrInvalid.With("a bulk action on jobs takes only a queue and a rate besides")
	}
	req.Jobs = new(*req.Jobs)
	asStarter := WithPrincipal(ctx, api.Principal{Role: api.RoleRead, Scopes: r.record.Scopes})
	if err := r.pinBulkJobs(asStarter, req.Queue, req.Jobs); err != nil {
		return err
	}
	r.paths, err = r.jobQueues(asStarter, req.Queue)
	for _, queue := range r.paths {
		err = cmp.Or(err, mayOperate(ctx, queue))
	}
	return err
}

// actOnJobs goes through one queue, newest first. The record's After is the number of the last job that it has handled.
func (r *bulkRun) actOnJobs(ctx context.Context, queue string) error {
	if r.req.Jobs.Action == api.JobsForget {
		return r.forgetJobs(ctx, queue)
	}
	req := api.JobSearchRequest{Queue: queue, Filter: r.req.Jobs.Filter, Words: r.req.Jobs.Words, Cursor: strconv.FormatInt(r.record.After, 10), Max: bulkJobsPage}
	words, err := jobhistory.ParseWords(req.Words)
	if err != nil {
		return err
	}
	for req.Cursor != "" {
		page, err := r.searchJobs(ctx, req, withoutHistory)
		for i := 0; err == nil && i < len(page.Jobs); i++ {
			err = r.actOnJob(ctx, &page.Jobs[i], words)
		}
		if err != nil {
			return err
		}
		req.Cursor = page.Next
	}
	return nil
}

// actOnJob counts the outcome, and returns only an error that must stop the action.
func (r *bulkRun) actOnJob(ctx context.Context, job *api.Job, words jobhistory.Words) error {
	digits, _, _ := strings.Cut(job.UID, "-")
	number, _ := strconv.ParseInt(digits, 10, 64) // a uid begins with one
	isWhole, longer, err := r.hasWholeWords(ctx, job, words)
	if longer != "" {
		r.update(func(b *bulkRecord) { b.After, b.Partial.Count = number, b.Partial.Count+1 })
	}
	if !isWhole || !isEligible(r.req.Jobs, job) {
		return err
	}
	if err := r.pace(ctx); err != nil {
		return err
	}
	r.owed = 1
	err = r.applyTo(ctx, job)
	if err != nil && (ctx.Err() != nil || model.Unanswered(err)) {
		return err
	}
	r.update(func(b *bulkRecord) {
		b.After = number
		b.countJob(job.JobRef, err, isJobGone(err))
	})
	return nil
}

// countJob adds the outcome for one job. isGone says that somebody else has already handled it.
func (r *bulkRecord) countJob(job api.JobRef, err error, isGone bool) {
	switch {
	case isGone:
		r.Gone++
	case err != nil:
		r.Rejected++
		r.addError(fmt.Sprintf("%s, job %s", job.Queue, job.ID), err)
	default:
		r.Done++
	}
}

// applyTo leaves a job alone that has left the filter's status or version since the search, or whose id has been used again.
func (r *bulkRun) applyTo(ctx context.Context, job *api.Job) error {
	uid, action, status := job.UID, r.req.Jobs.Action, r.req.Jobs.Filter.Status
	if action == api.JobsRerun {
		uid = ""
	}
	current, err := r.broker.Job(ctx, job.Queue, job.ID, uid)
	hasLeftVersion := r.req.Jobs.Filter.Version != "" && cmp.Or(current.Version, current.EndedBy) != cmp.Or(job.Version, job.EndedBy)
	switch {
	case err != nil:
	case current.UID != job.UID, status != "" && current.Status != status, hasLeftVersion:
		err = broker.ErrJobStatus
	case action == api.JobsCancel:
		_, err = r.broker.CancelJob(ctx, job.Queue, job.ID, job.UID)
	case action == api.JobsRetry:
		_, err = r.broker.RetryJob(ctx, job.Queue, job.ID, job.UID)
	default:
		_, err = r.broker.RerunJob(ctx, job.Queue, job.ID, job.UID, model.JobRerun{Key: r.record.ID})
	}
	return err
}
