package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/jobhistory"
	"parley/internal/workflow/journal"
)

// ForgetJob erases finished jobs from Redis and from the history: the one with ref's uid, or else all that had the id. It also erases a workflow's
// dialogs from the archive. It needs the role manage, and returns broker.ErrJobStatus if one of the jobs has not ended or has a dead letter.
func (a *Admin) ForgetJob(ctx context.Context, ref api.JobRef) (api.ForgottenJobs, error) {
	return a.forgetJob(ctx, ref, false)
}

// forgetJob with needsDialogs keeps a job while one of its dialogs cannot be erased, since nothing else leads to that.
func (a *Admin) forgetJob(ctx context.Context, ref api.JobRef, needsDialogs bool) (api.ForgottenJobs, error) {
	if err := cmp.Or(mayManage(ctx, ref.Queue), model.CheckID("job id", ref.ID, model.MaxIDChars)); err != nil {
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
	links := a.linksOf(ctx, ref, uids, stores)
	if needsDialogs && broker.KindOf(links.unread) == broker.ErrorUnavailable {
		return api.ForgottenJobs{}, links.unread
	}
	conversations, ofDialogs, err := a.eraseConversationsOf(ctx, ref.Queue, links.conversations, needsDialogs)
	if err != nil {
		return api.ForgottenJobs{}, err
	}
	ofDialogs = append(ofDialogs, slices.Compact(links.unknown)...)
	if links.unread != nil {
		ofDialogs = append(ofDialogs, "any children and archived dialogs remain, because the job could not be read: "+sharedText(links.unread))
	}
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
	forgotten := api.ForgottenJobs{Queue: ref.Queue, ID: ref.ID, UIDs: all, Related: links.related, Left: slices.Concat(unchecked, ofDialogs), Conversations: conversations}
	if err == nil && !isDeleted {
		forgotten.Left = slices.Concat(forgotten.Left, a.copiesInDatabases(ctx, ref), a.unreadSignals(ctx, ref))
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
	for name, store := range a.histories.jobs {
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
	for search, hasMore := (model.JobSearch{Queues: []string{ref.Queue}, IDPrefix: ref.ID, Limit: model.MaxJobPage}), ref.UID == ""; hasMore; {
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

// jobLinks are what only the journals of some jobs lead to.
type jobLinks struct {
	related       []api.JobRef // parents and children
	conversations []api.JobConversation
	unknown       []string // about conversations that no journal has any more
	unread        error    // why a journal could not be read. Its job must still be erased
}

// linksOf reads the jobs with these uids, and without a uid in ref all others that had its id.
func (a *Admin) linksOf(ctx context.Context, ref api.JobRef, uids []string, stores []jobhistory.Store) (links jobLinks) {
	todo := append([]string{ref.UID}, uids...)
	for i := 0; ref.UID == "" && i < len(stores); i++ {
		archived, err := uidsInHistory(ctx, stores[i], ref)
		todo, links.unread = append(todo, archived...), cmp.Or(links.unread, err)
	}
	isListed := map[any]bool{}
	isNew := func(key any) bool {
		defer func() { isListed[key] = true }()
		return !isListed[key]
	}
	list := func(other *api.JobRef) {
		if other != nil && isNew(*other) {
			links.related = append(links.related, *other)
		}
	}
	for _, uid := range slices.Compact(slices.Sorted(slices.Values(todo))) {
		job, err := a.findJob(ctx, api.JobRef{Queue: ref.Queue, ID: ref.ID, UID: uid}, true)
		if broker.KindOf(err) != broker.ErrorNotFound {
			links.unread = cmp.Or(links.unread, err)
		}
		list(job.Parent)
		for _, step := range job.Steps {
			if journal.IsEarlierDialogs(&step) {
				links.unknown = append(links.unknown, fmt.Sprintf("job %q held dialogs before it restarted, between %s and %s, which stay archived: "+
					"find them with parley dialog archive on the queue of each side, and erase them with parley dialog forget",
					ref.ID, job.CreatedTime.Time().UTC().Format(time.RFC3339), step.FinishedTime.Time().UTC().Add(time.Second).Format(time.RFC3339)))
			}
			list(step.Child)
			if step.Conversation != nil && isNew(step.Conversation.ConversationID) {
				links.conversations = append(links.conversations, *step.Conversation)
			}
		}
	}
	return links
}

func uidsInHistory(ctx context.Context, store jobhistory.Store, ref api.JobRef) (uids []string, err error) {
	for query := (jobhistory.Query{Queue: ref.Queue, IDPrefix: ref.ID, IsWholeID: true, Limit: model.MaxJobPage}); ; {
		rows, err := store.Scan(ctx, query)
		for i := range rows {
			uids, query.After = append(uids, rows[i].UID), jobhistory.Position{Created: rows[i].Created, Number: rows[i].Number}
		}
		if len(rows) < query.Limit {
			return uids, err
		}
	}
}
