package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/jobhistory"
)

// ForgetJob erases finished jobs from Redis and from the history: the one with ref's uid, or else all that had the id. It needs the
// role manage, and returns broker.ErrJobStatus if one of them has not ended or has a dead letter.
func (a *Admin) ForgetJob(ctx context.Context, ref api.JobRef) (api.ForgottenJobs, error) {
	if err := cmp.Or(mayManage(ctx, ref.Queue), broker.CheckID("job id", ref.ID, broker.MaxIDChars)); err != nil {
		return api.ForgottenJobs{}, err
	}
	q, queueErr := a.broker.QueueSettings(ctx, ref.Queue)
	isDeleted := errors.Is(queueErr, broker.ErrUnknownEntity)
	if isDeleted {
		q = broker.QueueSettings{Name: ref.Queue}
	} else if queueErr != nil {
		return api.ForgottenJobs{}, queueErr
	}
	stores, unchecked, err := a.historiesWithRows(ctx, &q)
	var uids []string
	if err == nil && !isDeleted {
		uids, err = a.finishedInRedis(ctx, ref)
	}
	if err != nil {
		return api.ForgottenJobs{}, err
	}
	related := a.relativesOf(ctx, ref, uids)
	// The history goes first. It then rejects a copy that is under way, and hosts finish the work in Redis if this call is interrupted.
	var archived []string
	for _, store := range stores {
		erased, err := forgetIn(ctx, store, ref, uids)
		if err != nil {
			return api.ForgottenJobs{}, err
		}
		archived = append(archived, erased...)
	}
	all := slices.Compact(slices.Sorted(slices.Values(slices.Concat(uids, archived))))
	switch {
	case len(all) == 0 && len(unchecked) > 0:
		return api.ForgottenJobs{}, broker.ErrDatabaseUnreachable.With("%s", unchecked[0])
	case len(all) == 0 && isDeleted:
		return api.ForgottenJobs{}, queueErr
	case len(all) == 0:
		return api.ForgottenJobs{}, broker.ErrUnknownJob.With("queue %q has no job %q, so there is nothing to forget", ref.Queue, ref.ID)
	case !isDeleted:
		err = a.broker.JobHistory().Forget(ctx, ref.Queue, all)
	}
	forgotten := api.ForgottenJobs{Queue: ref.Queue, ID: ref.ID, UIDs: all, Related: related, Left: unchecked}
	if err == nil && !isDeleted {
		forgotten.Left = slices.Concat(unchecked, a.copiesInDatabases(ctx, ref), a.unreadSignals(ctx, ref))
		if q.Jobs.History.Database == "" {
			forgotten.Left = append(forgotten.Left, "if Redis loses its last writes, the job can come back: without a history, hosts do not erase it again")
		}
	}
	return forgotten, err
}

// historiesWithRows returns the queue's history, and those that still have rows from an earlier setting. unchecked names the other
// databases that are down. It is an error if one of those is known to have rows.
func (a *Admin) historiesWithRows(ctx context.Context, q *broker.QueueSettings) (stores []jobhistory.Store, unchecked []string, err error) {
	current, err := a.historyOf(q)
	if err != nil {
		return nil, nil, err
	}
	lastCopiedTo, _, err := a.broker.JobHistory().CopiesOutside(ctx, q.Name)
	if err != nil {
		return nil, nil, err
	}
	for name, store := range a.historyStores() {
		if store != current {
			keeps, err := store.Keeps(ctx)
			isDown := err != nil && !errors.Is(err, broker.ErrDatabaseSchema) // without the schema it has no rows
			if isDown && name == lastCopiedTo {
				return nil, nil, err
			}
			if isDown {
				unchecked = append(unchecked, fmt.Sprintf("if the queue ever had its history in database %s, forget the job again when that is back: %v", name, err))
			}
			if _, hasRows := keeps[q.Name]; !hasRows {
				continue
			}
		}
		stores = append(stores, store)
	}
	return stores, unchecked, nil
}

// forgetIn erases ref from one history. uids are those of its jobs in Redis.
func forgetIn(ctx context.Context, store jobhistory.Store, ref api.JobRef, uids []string) ([]string, error) {
	if len(uids) == 0 && ref.UID != "" {
		row, err := store.Find(ctx, ref.Queue, ref.ID, ref.UID)
		if row == nil {
			return nil, err
		}
		uids = []string{row.UID}
	}
	return store.Forget(ctx, ref.Queue, ref.ID, uids, ref.UID == "")
}

// finishedInRedis returns the uids of the jobs that ForgetJob is to erase there. It scans, because Redis indexes only an id's current job.
func (a *Admin) finishedInRedis(ctx context.Context, ref api.JobRef) (uids []string, err error) {
	var jobs []broker.Job
	if ref.UID != "" {
		job, err := a.broker.Job(ctx, ref.Queue, ref.ID, ref.UID)
		if err == nil {
			jobs = append(jobs, job)
		} else if !errors.Is(err, broker.ErrUnknownJob) {
			return nil, err
		}
	}
	for search, hasMore := (broker.JobSearch{Queues: []string{ref.Queue}, IDPrefix: ref.ID, Limit: broker.MaxJobPage}), ref.UID == ""; hasMore; {
		page, err := a.broker.SearchJobs(ctx, search)
		if err = cmp.Or(err, page.Unavailable[ref.Queue]); err != nil {
			return nil, err
		}
		jobs = append(jobs, slices.DeleteFunc(page.Jobs, func(job broker.Job) bool { return job.ID != ref.ID })...)
		search.Cursor, hasMore = page.Next, page.Next != ""
	}
	for i := range jobs {
		switch job := &jobs[i]; {
		case job.DeadLettered:
			return nil, broker.ErrJobStatus.With("job %q has a dead letter; cancel the job first, which deletes that", job.ID)
		case !job.Status.Done():
			return nil, broker.ErrJobStatus.With("job %q is %s; wait for it or cancel it first, or name an earlier job by its uid", job.ID, job.Status)
		}
		uids = append(uids, jobs[i].UID)
	}
	return uids, nil
}

// relativesOf returns the parents and children of the jobs with these uids, of ref's latest job, and of those that they reran. A job that cannot be
// read must still be erased, so errors are ignored.
func (a *Admin) relativesOf(ctx context.Context, ref api.JobRef, uids []string) (related []api.JobRef) {
	isOneJob, todo := ref.UID != "", append([]string{ref.UID}, uids...)
	isListed := map[api.JobRef]bool{}
	list := func(other *api.JobRef) {
		if other != nil && !isListed[*other] {
			related, isListed[*other] = append(related, *other), true
		}
	}
	for i := 0; i < len(todo); i++ {
		job, _ := a.findJob(ctx, api.JobRef{Queue: ref.Queue, ID: ref.ID, UID: todo[i]}, true)
		list(job.Parent)
		for _, step := range job.Steps {
			list(step.Child)
		}
		if !isOneJob && job.RerunOf != "" && !slices.Contains(todo, job.RerunOf) {
			todo = append(todo, job.RerunOf)
		}
	}
	return related
}
