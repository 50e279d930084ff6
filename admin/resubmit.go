package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"math"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// Resubmit returns dead letters to their queue, each at most once, and gives a result for each that it tried.
// A rejected one does not stop the others; an error means that the remaining ones were not tried.
func (a *Admin) Resubmit(ctx context.Context, req api.ResubmitRequest) ([]api.Resubmitted, error) {
	if req.To != "" {
		return a.resubmitElsewhere(ctx, req)
	}
	if err := a.AuthorizeResubmit(ctx, principal(ctx), req.Path, req.SequenceNumbers...); err != nil {
		return nil, err
	}
	results := make([]api.Resubmitted, 0, len(req.SequenceNumbers))
	err := a.broker.ResubmitEach(ctx, req.Path, req.SequenceNumbers, func(seq int64, r model.Receipt, err error) {
		req.Progress.Add(1)
		results = append(results, convert.Resubmitted(seq, r, err))
	})
	return results, err
}

// PlanResubmit counts the current dead letters that f selects, and returns a job for them. Nothing is stored until RunResubmit.
func (a *Admin) PlanResubmit(ctx context.Context, path string, f api.DeadLetterFilter) (api.ResubmitJob, error) {
	if err := a.AuthorizeResubmit(ctx, principal(ctx), path); err != nil {
		return api.ResubmitJob{}, err
	}
	matcher, err := f.Compile()
	if err != nil {
		return api.ResubmitJob{}, err
	}
	job, err := a.broker.PlanResubmit(ctx, path)
	if err != nil || f.IsZero() {
		return newResubmitJob(&job), err
	}
	wanted, err := a.selector(ctx, path, matcher)
	if err != nil {
		return api.ResubmitJob{}, err
	}
	choice, err := json.Marshal(f)
	if err != nil {
		return api.ResubmitJob{}, broker.ErrInvalid.With("the filter cannot be stored: %v", err)
	}
	job.Letters, job.Choice = 0, string(choice)
	err = a.broker.WalkDead(ctx, path, model.DeadLetterWalk{Last: job.Last, Wanted: wanted}, func(m *broker.Message) bool {
		if m.Dead == nil || m.Dead.Reason != model.ReasonEdited {
			job.Letters++
		}
		return true
	})
	planned := newResubmitJob(&job)
	planned.Partial = matcher.Partial
	return planned, err
}

// RunResubmit starts or resumes job and runs it to the end. It updates job as it goes, so after an error job says how far it came.
func (a *Admin) RunResubmit(ctx context.Context, job *api.ResubmitJob, opt api.ResubmitOptions) (api.ResubmitSummary, error) {
	if err := a.AuthorizeResubmit(ctx, principal(ctx), job.Stored.Path); err != nil {
		return api.ResubmitSummary{}, err
	}
	f, err := storedFilter(job.Stored.Choice)
	if err = cmp.Or(err, checkRate(opt.Rate)); err != nil {
		return api.ResubmitSummary{}, err
	}
	matcher, err := f.Compile()
	if err != nil {
		return api.ResubmitSummary{}, err
	}
	wanted, err := a.selector(ctx, job.Stored.Path, matcher)
	if err != nil {
		return api.ResubmitSummary{}, err
	}
	stored := job.Stored
	err = a.broker.ResubmitMany(ctx, &stored, model.ResubmitOptions{Wanted: wanted, Rate: opt.Rate}, func(seq int64, r model.Receipt, err error) {
		if opt.Each != nil {
			opt.Each(convert.Resubmitted(seq, r, err))
		}
	})
	*job = newResubmitJob(&stored)
	return api.ResubmitSummary{Path: job.Path, Letters: job.Letters, Moved: job.Moved, Refused: job.Refused, Skipped: matcher.Skipped}, err
}

func checkRate(perSecond float64) error {
	if math.IsNaN(perSecond) {
		return broker.ErrInvalid.With("the rate must be a number of messages per second, or 0 for no limit")
	}
	return nil
}

// ResubmitJobs returns the unfinished jobs of a queue, newest first. Pass one to RunResubmit to resume it.
func (a *Admin) ResubmitJobs(ctx context.Context, path string) ([]api.ResubmitJob, error) {
	if err := mayRead(ctx, path); err != nil {
		return nil, err
	}
	stored, err := a.broker.ResubmitJobs(ctx, path)
	return convert.All(stored, newResubmitJob), err
}

func newResubmitJob(job *broker.ResubmitJob) api.ResubmitJob {
	f, _ := storedFilter(job.Choice) // a job with an unreadable filter is still listed; RunResubmit rejects it
	return api.ResubmitJob{
		Name: job.Name, Path: job.Path, Filter: f, Letters: job.Letters, Moved: job.Moved, Refused: job.Refused,
		Began: api.Time(job.Began), Latest: api.Time(job.Latest), Client: job.Client, Stored: *job,
	}
}

// extendedFilterMark precedes some filters that releases up to 0.10 have stored.
const extendedFilterMark = "v2 "

// storedFilter decodes a job's filter. It rejects unknown fields, because ignoring one would resubmit too much.
func storedFilter(choice string) (api.DeadLetterFilter, error) {
	var f api.DeadLetterFilter
	if choice == "" {
		return f, nil
	}
	decoder := json.NewDecoder(strings.NewReader(strings.TrimPrefix(choice, extendedFilterMark)))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&f); err != nil {
		return api.DeadLetterFilter{}, broker.ErrJobElsewhere.With("the resubmit was started by another version or program, with a filter that this one cannot read: start a new one")
	}
	return f, nil
}
