package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/diagnose/jobview"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// addChildren gives the unfinished children of a timeline the status of their own jobs, where the principal may read those, and counts all.
// It returns how many jobs it has asked for. If some cannot be read, job gets a warning in place of the counts.
func (a *Admin) addChildren(ctx context.Context, job *api.Job) (asked int) {
	open := map[string][]*api.JobStep{}
	for i := range job.Steps {
		if step := &job.Steps[i]; step.Child != nil && step.Status == string(broker.JobWaiting) && mayRead(ctx, step.Child.Queue) == nil {
			open[step.Child.Queue] = append(open[step.Child.Queue], step)
		}
	}
	var unread error
	for queue, steps := range open {
		ids := make([]string, len(steps))
		for i, step := range steps {
			ids[i] = step.Child.ID
		}
		asked += len(ids)
		children, err := a.broker.JobHistory().FindStatuses(ctx, queue, ids)
		if broker.KindOf(err) != broker.ErrorNotFound { // else they have not arrived
			unread = cmp.Or(unread, err)
		}
		for i := range children {
			steps[i].ChildStatus, steps[i].Error = children[i].Status, children[i].Error
		}
	}
	if unread != nil {
		job.Warnings = append(job.Warnings, "the status of its children is unknown, because they could not be read: "+sharedText(unread))
		return asked
	}
	job.Children = jobview.CountChildren(job.Steps)
	return asked
}

// What one page of a list may read to count the children of its workflows.
const (
	maxCountedBytes    = 16 << 20
	maxCountedChildren = 2 * model.MaxJournalEntries
	maxCountTime       = time.Second
)

// countChildren sets Children for the workflows of a page, or a warning.
func (a *Admin) countChildren(ctx context.Context, jobs []api.Job) {
	ctx, cancel := context.WithTimeout(ctx, maxCountTime)
	defer cancel()
	var bytes, children int
	for i := range jobs {
		job := &jobs[i]
		if !journal.Exists(job.Stored) {
			continue
		}
		if bytes >= maxCountedBytes || children >= maxCountedChildren || ctx.Err() != nil {
			job.Warnings = append(job.Warnings, "any children were not counted, because the workflows of this page are too large")
			continue
		}
		steps, size, err := a.readTimeline(ctx, job.Queue, job.Stored)
		if err != nil {
			job.Warnings = append(job.Warnings, "any children were not counted: "+sharedText(err))
		}
		job.Steps = steps
		bytes, children = bytes+size, children+a.addChildren(ctx, job)
		job.Steps = nil
	}
}

// readTimeline returns the timeline of a workflow from the store that has it, and the bytes that it has read.
func (a *Admin) readTimeline(ctx context.Context, queue string, job *broker.Job) ([]api.JobStep, int, error) {
	if job.Archived {
		archived, err := a.archivedJob(ctx, api.JobRef{Queue: queue, ID: job.ID, UID: job.UID}, "", broker.ErrUnknownJob)
		if err != nil {
			return nil, 0, err
		}
		return archivedTimeline(ctx, queue, archived)
	}
	return timelineIn(ctx, a.broker, queue, job)
}

func archivedTimeline(ctx context.Context, queue string, archived *redisbroker.ArchivedJob) (steps []api.JobStep, size int, err error) {
	if timeline := archived.Timeline(); timeline != nil {
		err = json.Unmarshal(timeline, &steps)
		return steps, len(timeline), err
	}
	return timelineIn(ctx, archived, queue, &archived.Job)
}

func timelineIn(ctx context.Context, store journal.Store, queue string, job *broker.Job) ([]api.JobStep, int, error) {
	history, err := journal.Read(ctx, store, queue, job.ID, job.UID)
	if err != nil {
		return nil, 0, err
	}
	return history.Timeline(job), history.Bytes, nil
}
