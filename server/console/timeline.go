package console

import (
	"time"

	"parley/api"
	"parley/broker"
)

const (
	shownSteps      = 100 // of the latest entries, at first
	shownChildren   = 10  // whose own entries are shown
	shownChildSteps = 20
	minBarWidth     = 1.5 // percent; it keeps an instant visible
)

// timeline is the entries of a workflow and of its children, on one time axis.
type timeline struct {
	Timeline []timelineRow
	Earlier  int           // entries that it leaves out
	Span     time.Duration // of the axis
}

type timelineRow struct {
	api.JobStep
	OfChild  bool
	X, Width float64 // of its bar, in percent; no width: no bar
}

// Took is the time from the start of an entry to its end, or 0 if it lacks either.
func (r timelineRow) Took() time.Duration {
	if r.StartedTime.Time().IsZero() || r.FinishedTime.Time().IsZero() {
		return 0
	}
	return max(r.FinishedTime.Time().Sub(r.StartedTime.Time()), 0)
}

func (v *visit) timelineOf(job *api.Job) (t timeline, err error) {
	if len(job.Steps) == 0 {
		return t, nil
	}
	if v.Param("steps") != "all" {
		t.Earlier = max(len(job.Steps)-shownSteps, 0)
	}
	children := 0
	for _, step := range job.Steps[t.Earlier:] {
		if t.Timeline = append(t.Timeline, timelineRow{JobStep: step}); step.Child == nil || children == shownChildren {
			continue
		}
		children++
		child, _ := v.admin.JobWithSteps(v.ctx, *step.Child) // it may be evicted or out of scope, and its link says so
		for _, own := range child.Steps[max(len(child.Steps)-shownChildSteps, 0):] {
			t.Timeline = append(t.Timeline, timelineRow{JobStep: own, OfChild: true})
		}
	}
	end := job.FinishedTime.Time()
	if end.IsZero() {
		end, err = v.admin.Client().QueueTime(v.ctx, job.Queue)
	}
	t.scale(end)
	return t, err
}

// scale gives each row its bar. An entry that is still open lasts until end.
func (t *timeline) scale(end time.Time) {
	start := end
	for _, row := range t.Timeline {
		if began := row.StartedTime.Time(); !began.IsZero() && began.Before(start) {
			start = began
		}
	}
	t.Span = end.Sub(start)
	percent := func(at time.Time) float64 {
		return (100 - minBarWidth) * min(max(float64(at.Sub(start))/float64(max(t.Span, 1)), 0), 1)
	}
	for i := range t.Timeline {
		row := &t.Timeline[i]
		began, ended := row.StartedTime.Time(), row.FinishedTime.Time()
		switch {
		case began.IsZero(): // an undo step has only its end
			began = ended
		case row.Status == "unread":
			ended = began
		case ended.IsZero():
			ended = end
		}
		if !began.IsZero() {
			row.X, row.Width = percent(began), max(percent(ended)-percent(began), 0)+minBarWidth
		}
	}
}

// Series is the color of the row's bar.
func (r timelineRow) Series() string {
	switch broker.JobStatus(r.Status) {
	case broker.JobFailed:
		return "series-bad"
	case broker.JobRetrying, "timed_out":
		return "series-warn"
	case broker.JobCompleted:
		return "series-ok"
	case broker.JobCancelled:
		return "series-muted"
	}
	return "series-accent"
}
