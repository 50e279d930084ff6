package console

import (
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
)

const (
	shownSteps        = 100 // of the latest entries, at first
	shownAfterFailure = 8   // the same if one has failed, so that it is near the top
	shownChildSteps   = 20
	maxFailureDepth   = 5   // of the children through which a failure is followed
	minBarWidth       = 1.5 // percent; it keeps an instant visible
)

// timeline is the entries of a workflow and of its unfolded children, on one time axis.
type timeline struct {
	Timeline     []timelineRow
	Span         time.Duration // of the axis
	ChildPager   pager         // while it lists only children
	ChildFailure *childFailure

	Conversations     []*jobview.Conversation
	MoreConversations int
}

type timelineRow struct {
	api.JobStep
	Failure jobview.Error
	Folded  []jobview.Count // of a row that stands for many children
	Entries int             // how many a folded row or a gap stands for

	IsGap, IsFailure, IsUnfolded, OfChild bool

	Runs *jobview.StepRuns // nil unless all attempts at its step are known

	Note     string  // why an unfolded child has no rows
	X, Width float64 // of its bar, in percent; no width: no bar
}

// childFailure is where an error began that came from a child.
type childFailure struct {
	Path []api.JobStep // the child, its failing child and so on, and perhaps a step
	jobview.Error
	IsCause bool // the job's own error repeats it
}

// Waited is the part of a step's Span in which no attempt ran. It needs Runs.
func (r timelineRow) Waited() time.Duration {
	return max(r.Span()-r.Runs.Ran, 0).Round(time.Millisecond)
}

// Span is the time from the start of an entry to its end, or 0 if it lacks either.
func (r timelineRow) Span() time.Duration {
	if r.StartedTime.Time().IsZero() || r.FinishedTime.Time().IsZero() {
		return 0
	}
	return max(r.FinishedTime.Time().Sub(r.StartedTime.Time()), 0)
}

// IsWait reports whether no code ran for the entry, or for most of a long step.
func (r timelineRow) IsWait() bool {
	if r.Runs != nil && r.Waited() > max(r.Runs.Ran, time.Second) {
		return true
	}
	switch r.Status {
	case "waiting", "queued", "scheduled", "retrying", jobview.Unfinished:
		return true
	}
	return r.Kind == "sleep" || r.Kind == "signal" || r.Kind == "receive" || r.Kind == "queue" || r.Kind == "flush"
}

func newTimelineRow(row jobview.Row, failure int) timelineRow {
	switch {
	case row.IsGap:
		return timelineRow{IsGap: true, Entries: len(row.Steps)}
	case row.IsFolded:
		return foldedRow(row.Steps)
	}
	r := timelineRow{JobStep: row.Steps[0], Failure: jobview.SplitError(row.Steps[0].Error), IsFailure: row.Index == failure}
	r.Status = jobview.Status(&r.JobStep)
	return r
}

// workerWaitRow is the time before row in which the job was ready, and no worker had taken it.
func workerWaitRow(row jobview.Row, since time.Time) timelineRow {
	name := "Waiting for a worker"
	if row.Index == 0 { // a delay may be part of it
		name = "Before the first attempt"
	}
	return timelineRow{JobStep: api.JobStep{Kind: "queue", Name: name, Status: "completed", StartedTime: api.Time(since), FinishedTime: row.Steps[0].StartedTime}}
}

// foldedRow lasts from the first start to the last end, and has the most urgent status of its children.
func foldedRow(children []api.JobStep) timelineRow {
	r := timelineRow{Folded: jobview.Ordered(jobview.CountChildren(children)), Entries: len(children)}
	r.Name, r.Status, r.StartedTime = jobview.FoldedName(children), r.Folded[0].Status, children[0].StartedTime
	for _, child := range children {
		if child.FinishedTime.Time().IsZero() {
			r.FinishedTime = api.Time{}
			break
		}
		if child.FinishedTime.Time().After(r.FinishedTime.Time()) {
			r.FinishedTime = child.FinishedTime
		}
	}
	return r
}

func (v *visit) timelineOf(job *api.Job) (t timeline, err error) {
	if len(job.Steps) == 0 {
		return t, nil
	}
	t.Conversations, t.MoreConversations = jobview.Conversations(job.Steps)
	failure := jobview.Failure(job)
	t.ChildFailure = v.followFailure(job, failure)
	var rows []jobview.Row
	if status := v.Param("children"); status != "" {
		rows, t.ChildPager = paginate(v, childrenWith(job.Steps, status))
	} else if rows = jobview.Fold(job.Steps, failure); v.Param("steps") != "all" {
		latest := shownSteps
		if failure >= 0 {
			latest = shownAfterFailure
		}
		rows = jobview.Shorten(job.Steps, rows, failure, latest)
	}
	attempts, _ := v.admin.JobAttempts(v.ctx, job.JobRef) // without them, a row says only when its step ended
	workerWaits, runs := jobview.WorkerWaits(job), jobview.Runs(job.Steps, attempts)
	for _, row := range rows {
		if since, hasWaited := workerWaits[row.Index]; hasWaited && !row.IsGap && v.Param("children") == "" {
			t.Timeline = append(t.Timeline, workerWaitRow(row, since))
			delete(workerWaits, row.Index) // a failing child repeats the index of its fold
		}
		r := newTimelineRow(row, failure)
		if known, isKnown := runs[row.Index]; isKnown && !row.IsGap && !row.IsFolded {
			r.Runs, r.Attempts = &known, known.Attempts
		}
		var own []timelineRow
		if r.IsUnfolded = r.Child != nil && (r.IsFailure || r.Child.ID == v.Param("unfold")); r.IsUnfolded {
			own, r.Note = v.rowsOfChild(*r.Child)
		}
		t.Timeline = append(append(t.Timeline, r), own...)
	}
	end := job.FinishedTime.Time()
	if end.IsZero() {
		end, err = v.admin.Client().QueueTime(v.ctx, job.Queue)
	}
	t.scale(end)
	return t, err
}

// childrenWith returns a row for each child with the status, which may be "all".
func childrenWith(steps []api.JobStep, status string) (rows []jobview.Row) {
	for i := range steps {
		if steps[i].Child != nil && (status == "all" || jobview.Status(&steps[i]) == status) {
			rows = append(rows, jobview.Row{Steps: steps[i : i+1], Index: i})
		}
	}
	return rows
}

// rowsOfChild returns the entries of a child, or why there are none.
func (v *visit) rowsOfChild(ref api.JobRef) (rows []timelineRow, note string) {
	child, err := v.admin.JobWithSteps(v.ctx, ref)
	switch {
	case broker.KindOf(err) == broker.ErrorNotFound:
		return nil, "Its record is gone, or it has not arrived."
	case err != nil:
		return nil, "Its steps cannot be read: " + v.problem(err).Detail
	case len(child.Steps) == 0:
		return nil, "It has no steps."
	}
	failure := jobview.Failure(&child)
	for _, row := range jobview.Shorten(child.Steps, jobview.Fold(child.Steps, failure), failure, shownChildSteps) {
		r := newTimelineRow(row, -1)
		r.OfChild = true
		rows = append(rows, r)
	}
	return rows, ""
}

// followFailure goes down from a failing child to the step that failed, as far as the user may read. It returns nil for any other failure.
func (v *visit) followFailure(job *api.Job, failure int) *childFailure {
	if failure < 0 || job.Steps[failure].Child == nil {
		return nil
	}
	f := &childFailure{IsCause: jobview.IsCause(job, &job.Steps[failure])}
	for step := job.Steps[failure]; ; {
		if f.Path = append(f.Path, step); step.Error != "" {
			f.Error = jobview.SplitError(step.Error)
		}
		if step.Child == nil || len(f.Path) > maxFailureDepth {
			return f
		}
		child, err := v.admin.JobWithSteps(v.ctx, *step.Child)
		if failure = jobview.Failure(&child); err != nil || failure < 0 || !jobview.IsCause(&child, &child.Steps[failure]) {
			return f
		}
		step = child.Steps[failure]
	}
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
	case broker.JobRunning:
		return "series-accent"
	}
	return "series-muted"
}
