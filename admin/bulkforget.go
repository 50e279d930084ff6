package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/internal/model"
	"parley/internal/text/english"
)

const (
	maxBulkLeft      = 40  // lines
	maxRelativesRead = 500 // at the end of a forget
	maxRelativesTold = 10
)

const unsearchedParts = "jobs that have the words only in a signal, a step, a result, past the first 16 KiB of the input, or in an input that was not kept; " +
	"find those by a property or an id"

// forgetJobs goes through one queue and its history. A resumed action starts again at the newest job, since those that it has erased are gone.
func (r *bulkRun) forgetJobs(ctx context.Context, queue string) error {
	req := api.JobSearchRequest{Queue: queue, Filter: r.req.Jobs.Filter, Words: r.req.Jobs.Words, Max: bulkJobsPage}
	var partial api.PartialMatches
	for hasMore := true; hasMore; hasMore = req.Cursor != "" {
		page, err := r.searchWholeWords(ctx, req, withWholeHistory, &partial)
		r.update(func(b *bulkRecord) { b.Partial.Count = b.EarlierPartial + partial.Count })
		if page.Incomplete != "" {
			r.noteLeft(fmt.Sprintf("the search of queue %q was incomplete: %s", queue, page.Incomplete))
		}
		for i := 0; err == nil && i < len(page.Jobs); i++ {
			// One that has not ended is tried too, so that the action does not report success.
			if job := &page.Jobs[i]; !hasEnded(job) || isEligible(r.req.Jobs, job) {
				err = r.forgetOne(ctx, api.JobRef{Queue: queue, ID: job.ID, UID: job.UID})
			}
		}
		if err != nil {
			return err
		}
		req.Cursor = page.Next
	}
	return nil
}

// forgetOne counts the outcome, and returns only an error that must stop the action.
func (r *bulkRun) forgetOne(ctx context.Context, ref api.JobRef) error {
	if err := r.pace(ctx); err != nil {
		return err
	}
	r.owed = 1
	forgotten, err := r.forgetJob(ctx, ref, true)
	if err != nil && (ctx.Err() != nil || model.Unanswered(err)) {
		return err
	}
	if r.relatives == nil {
		r.relatives = map[api.JobRef]bool{}
	}
	for _, other := range forgotten.Related {
		r.relatives[other] = true
	}
	if err == nil {
		delete(r.relatives, ref)
	}
	r.noteLeft(forgotten.Left...)
	r.update(func(b *bulkRecord) {
		b.Conversations += int64(len(forgotten.Conversations))
		b.countJob(ref, err, errors.Is(err, broker.ErrUnknownJob))
	})
	return nil
}

func (r *bulkRun) noteLeft(lines ...string) {
	r.update(func(b *bulkRecord) {
		for _, line := range lines {
			if line = english.Truncate(line, 600); len(b.Left) == maxBulkLeft {
				b.Left = append(b.Left, "there is more, which is not listed")
			} else if len(b.Left) < maxBulkLeft && !slices.Contains(b.Left, line) {
				b.Left = append(b.Left, line)
			}
		}
	})
}

// endForget names what remains. A finished action also drops its search, which has the very name that was to be erased.
func (r *bulkRun) endForget(ctx context.Context, status string) {
	lines := r.remainingRelatives(ctx)
	if r.req.Jobs.Words != "" {
		lines = append(lines, unsearchedParts)
	}
	lines = append(lines, jobview.NotErased)
	if status != api.BulkFinished {
		lines = append(lines, "the record of this action has its search until it finishes, or for a week")
	}
	r.update(func(b *bulkRecord) {
		b.Left = slices.DeleteFunc(b.Left, func(line string) bool { return slices.Contains(lines, line) })
		if b.Left = append(b.Left, lines...); status == api.BulkFinished {
			b.Request, _ = json.Marshal(api.BulkRequest{Queue: r.req.Queue, Jobs: &api.BulkJobsRequest{Action: api.JobsForget}}) // it has only strings
		}
	})
}

// remainingRelatives names the parents and children that the search did not find. They may be another customer's, so they are not erased.
func (r *bulkRun) remainingRelatives(ctx context.Context) (lines []string) {
	byName := func(a, b api.JobRef) int { return cmp.Or(cmp.Compare(a.Queue, b.Queue), cmp.Compare(a.ID, b.ID)) }
	relatives := slices.SortedFunc(maps.Keys(r.relatives), byName)
	for i, other := range relatives {
		if i == maxRelativesRead || len(lines) == maxRelativesTold {
			return append(lines, fmt.Sprintf("up to %d more parents and children remain", len(relatives)-i))
		}
		if _, err := r.findJob(ctx, other, false); broker.KindOf(err) != broker.ErrorNotFound {
			lines = append(lines, jobview.RelativeRemains(other))
		}
	}
	return lines
}
