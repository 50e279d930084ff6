package admin

import (
	"context"
	"errors"
	"maps"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/diagnose/jobview"
	"parley/internal/hidden/inclient"
	"parley/internal/model/convert"
	"parley/internal/model/dialogarchive"
	"parley/internal/model/jobhistory"
	"parley/internal/runner/postgres"
	"parley/internal/workflow/journal"
)

// histories has the stores by the name of their database.
type histories struct {
	jobs    map[string]jobhistory.Store
	dialogs map[string]dialogarchive.Store
}

// WithHistory returns an Admin that also finds what queues keep in a PostgreSQL database with the settings jobs.history and archive_database.
// database is its name in the config file. It connects when it first reads, and closes with the client. Call it once for each database.
func (a *Admin) WithHistory(database, url string) (*Admin, error) {
	db, err := postgres.Open(a.broker, postgres.Options{Name: database, URL: url, Namespace: a.broker.Namespace()})
	if err != nil {
		return nil, err
	}
	context.AfterFunc(inclient.Of(a.client).Closed, db.Close)
	with := New(a.client)
	with.histories = a.histories
	local{with}.UseDatabases(db)
	return with, nil
}

func (a local) UseDatabases(databases ...*postgres.Database) {
	stores := histories{map[string]jobhistory.Store{}, map[string]dialogarchive.Store{}}
	maps.Copy(stores.jobs, a.histories.jobs)
	maps.Copy(stores.dialogs, a.histories.dialogs)
	for _, db := range databases {
		name, store := db.JobHistory()
		stores.jobs[name], stores.dialogs[name] = store, db.DialogArchive()
	}
	a.histories = stores
}

// errNoDatabase is the cause when a queue has a history that this process cannot read.
var errNoDatabase = errors.New("this process has no URL for it: give it a config file that defines the database, with -f FILE")

// historyOf returns nil if the queue has no history.
func (a *Admin) historyOf(q *broker.QueueSettings) (jobhistory.Store, error) {
	database := q.Jobs.History.Database
	if store := a.histories.jobs[database]; store != nil || database == "" {
		return store, nil
	}
	return nil, broker.ErrInvalid.With("queue %q keeps its history in database %s, and %v", q.Name, database, errNoDatabase)
}

// archivedJob looks in the history after Redis has answered with missing. after is a position in the job's output, or "".
func (a *Admin) archivedJob(ctx context.Context, ref api.JobRef, after string, missing error) (*redisbroker.ArchivedJob, error) {
	if !errors.Is(missing, broker.ErrUnknownJob) {
		return nil, missing
	}
	q, err := a.broker.QueueSettings(ctx, ref.Queue)
	if err != nil {
		return nil, err
	}
	store, err := a.historyOf(&q)
	switch {
	case err != nil:
		return nil, broker.ErrUnknownJob.With("queue %q has no job %q in Redis. Its history is in database %s, and %v", ref.Queue, ref.ID, q.Jobs.History.Database, errNoDatabase)
	case store == nil:
		return nil, missing
	}
	return a.broker.JobHistory().FindArchived(ctx, store, ref.Queue, ref.ID, ref.UID, after)
}

// copyWithInput returns the history's copy of a finished job whose large input Redis has dropped, or nil if there is none.
func (a *Admin) copyWithInput(ctx context.Context, queue string, job *broker.Job) (*redisbroker.ArchivedJob, error) {
	if hasInput(job) || !job.Status.Done() || job.DeadLettered || len(a.histories.jobs) == 0 {
		return nil, nil
	}
	if q, err := a.broker.QueueSettings(ctx, queue); err != nil || q.Jobs.DropInput {
		return nil, err
	}
	archived, err := a.archivedJob(ctx, api.JobRef{Queue: queue, ID: job.ID, UID: job.UID}, "", broker.ErrUnknownJob)
	if errors.Is(err, broker.ErrUnknownJob) || err == nil && !hasInput(&archived.Job) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	archived.Job.RerunAs = job.RerunAs
	return archived, nil
}

func hasInput(job *broker.Job) bool { return job.Input != nil && job.Input.Body != nil }

func (a *Admin) withArchivedInput(ctx context.Context, job api.Job) api.Job {
	archived, err := a.copyWithInput(ctx, job.Queue, job.Stored)
	if err != nil {
		job.Warnings = append(job.Warnings, jobview.UnreadInputPrefix+sharedText(err))
	}
	if archived == nil {
		return job
	}
	job.Stored.Input = archived.Job.Input
	whole := convert.Job(job.Queue, job.Stored)
	whole.InputKept, whole.Steps, whole.Children, whole.Warnings = new(true), job.Steps, job.Children, job.Warnings
	return whole
}

// findJob is the client's Job or JobWithSteps, for both stores.
func (a *Admin) findJob(ctx context.Context, ref api.JobRef, withSteps bool) (api.Job, error) {
	read := a.client.Job
	if withSteps {
		read = a.client.JobWithSteps
	}
	job, err := read(ctx, ref)
	if err == nil {
		a.addChildren(ctx, &job)
		a.explainDialogs(ctx, &job)
		return a.withArchivedInput(ctx, job), nil
	}
	return a.jobFromHistory(ctx, ref, withSteps, err)
}

// jobFromHistory is archivedJob in the form of findJob.
func (a *Admin) jobFromHistory(ctx context.Context, ref api.JobRef, withSteps bool, missing error) (api.Job, error) {
	archived, err := a.archivedJob(ctx, ref, "", missing)
	if err != nil {
		return api.Job{}, err
	}
	stored := &archived.Job
	job := convert.Job(ref.Queue, stored)
	job.InputKept = new(hasInput(stored))
	if !withSteps || !journal.Exists(stored) {
		return job, nil
	}
	job.Steps, _, err = archivedTimeline(ctx, ref.Queue, archived)
	job.Children = jobview.CountChildren(job.Steps)
	return job, err
}

// archivedOutput is archivedJob for a job's output.
func (a *Admin) archivedOutput(ctx context.Context, req api.JobOutputRequest, missing error) (api.JobOutputPage, error) {
	archived, err := a.archivedJob(ctx, req.JobRef, req.After, missing)
	if err != nil {
		return api.JobOutputPage{}, err
	}
	if req.Owner != "" {
		// Without a uid the id means its current job, which Redis may have and another sender may own.
		current, _ := a.broker.Job(ctx, req.Queue, req.ID, "")
		if isSuperseded := req.UID+req.After == "" && current.UID != ""; isSuperseded || archived.Job.Owner != req.Owner {
			return api.JobOutputPage{}, missing
		}
	}
	return convert.JobOutputPage(archived.Output(req.After)), nil
}
