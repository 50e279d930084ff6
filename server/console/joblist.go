package console

import (
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/jobview"
	"parley/internal/model"
	"parley/internal/text/english"
	"parley/server/console/internal/view"
)

type jobsPage struct {
	queuePage
	jobList
}

// Cursor is that of the next page, or "" on the last.
func (p jobsPage) Cursor() string { return p.jobList.Next }

// jobList is one page of jobs. Unless the user asks for all in order, children have only the room that top-level jobs leave.
type jobList struct {
	api.JobSearch
	Rows, ChildRows []jobRow
	StatusCounts    []stateTab // by status, after the total
}

type jobRow struct {
	*api.Job
	Meter       *view.Progress
	Failure     jobview.Error
	ChildCounts []jobview.Count
}

func newJobRow(job *api.Job) jobRow {
	return jobRow{job, view.NewProgress(job.Stored.Progress), jobview.SplitError(job.Error.String()), jobview.Ordered(job.Children)}
}

// LastError is the start of the job's error.
func (r jobRow) LastError() string { return english.Truncate(r.Failure.String(), 300) }

// Took is the time from the job's first attempt to its end, or until now. It is 0 before that attempt.
func (r jobRow) Took() time.Duration {
	started, finished := r.StartedTime.Time(), r.FinishedTime.Time()
	switch {
	case started.IsZero():
		return 0
	case r.Status.Done():
		return max(finished.Sub(started), 0)
	}
	return max(time.Since(started), 0)
}

func jobRows(jobs []api.Job) (rows []jobRow) {
	for i := range jobs {
		rows = append(rows, newJobRow(&jobs[i]))
	}
	return rows
}

func (v *visit) listJobs(req api.JobSearchRequest) (list jobList, err error) {
	req.Cursor, req.Max, req.TopLevelFirst = v.Param("from"), pageSize, v.Param("order") != "newest"
	list.JobSearch, err = v.admin.SearchJobs(v.ctx, req)
	list.Rows = jobRows(list.Jobs)
	if first := slices.IndexFunc(list.Rows, func(r jobRow) bool { return r.Parent != nil }); req.TopLevelFirst && first >= 0 {
		list.Rows, list.ChildRows = list.Rows[:first], list.Rows[first:]
	}
	return list, err
}

// countJobs adds up the jobs that Redis has on queues which the user may see, children included.
func (v *visit) countJobs(queues ...string) ([]stateTab, error) {
	tabs := []stateTab{{}}
	for _, status := range model.JobStatuses() {
		tabs = append(tabs, stateTab{State: string(status)})
	}
	for _, queue := range queues {
		if err := v.checkSees(queue); err != nil {
			return nil, err
		}
		page, err := v.admin.Client().Jobs(v.ctx, api.JobsRequest{Queue: queue, Max: 1})
		if err != nil {
			return nil, err
		}
		for i, status := range model.JobStatuses() {
			tabs[0].Count += page.Counts[status]
			tabs[i+1].Count += page.Counts[status]
		}
	}
	return tabs, nil
}

func showJobs(v *visit) error {
	name := v.Param("name")
	q, err := v.admin.Queue(v.ctx, name)
	if err != nil {
		return err
	}
	p := jobsPage{queuePage: queuePage{queueRow: newQueueRow(&q, nil), Tab: "jobs"}}
	if p.Recovery, err = v.recovery(&q); err != nil {
		return err
	}
	if p.jobList, err = v.listJobs(api.JobSearchRequest{Queue: name, Filter: api.JobFilter{Status: broker.JobStatus(v.Param("status"))}}); err != nil {
		return err
	}
	if p.StatusCounts, err = v.countJobs(name); err != nil {
		return err
	}
	return v.render("jobs", "queues", "Jobs of "+name, p)
}
