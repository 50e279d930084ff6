package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// jobRows returns a row for each job that has the id. A job's record outlasts its message, and its history outlasts that.
func (t *trace) jobRows(ctx context.Context) (rows []api.TraceStep, err error) {
	if model.CheckID("job id", t.id, model.MaxIDChars) != nil {
		return nil, nil
	}
	defs, err := t.broker.Defined(ctx)
	if err != nil {
		return nil, err
	}
	for i := range defs.Queues {
		q := &defs.Queues[i]
		if !q.Jobs.On() || !t.visible(q.Name) || t.only != "" && t.only != q.Name {
			continue
		}
		found, err := t.findJob(ctx, api.JobRef{Queue: q.Name, ID: t.id}, false)
		if errors.Is(err, broker.ErrUnknownJob) || errors.Is(err, broker.ErrUnknownEntity) {
			continue
		} else if err != nil {
			return nil, err
		}
		jobs, err := t.jobsOf(ctx, messageKey{q.Name, t.id})
		if err != nil {
			return nil, err
		} else if len(jobs) == 0 { // only the history has it
			jobs = []api.Job{found}
		}
		for i := range slices.Backward(jobs) {
			rows = append(rows, jobRow(0, &jobs[i]))
		}
	}
	return rows, nil
}

// stateOf returns a job's error, or what it waits for.
func stateOf(job *broker.Job) string {
	if job.Status == broker.JobWaiting {
		return "for " + job.WaitsFor
	}
	return job.Error
}

// JobAttempts returns the attempts at a job that are among the latest in its queue's trail, oldest first. A quick first attempt is there only if it was sampled.
func (a *Admin) JobAttempts(ctx context.Context, ref api.JobRef) ([]broker.Step, error) {
	if err := mayRead(ctx, ref.Queue); err != nil {
		return nil, err
	}
	steps, err := a.broker.LatestSteps(ctx, ref.Queue, searchedSteps)
	steps = slices.DeleteFunc(steps, func(s broker.Step) bool { return s.JobUID != ref.UID || s.MessageID != ref.ID })
	slices.SortStableFunc(steps, func(a, b broker.Step) int { return a.At.Compare(b.At) })
	return steps, err
}

func jobRow(depth int, found *api.Job) api.TraceStep {
	job, queue := found.Stored, found.Queue
	return api.TraceStep{
		Depth: depth, JobUID: job.UID, Step: "message", Time: api.Time(job.CreatedAt), Queue: queue, ID: job.ID, Status: string(job.Status), Text: stateOf(job), TraceID: job.TraceID,
		Summary: fmt.Sprintf("job %s on %s", job.ID, queue), Command: english.Command("job show %s %s", queue, job.ID),
	}
}
