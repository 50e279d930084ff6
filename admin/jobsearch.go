package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/model/jobhistory"
	"parley/internal/text/english"
)

// SearchJobs returns one page of the jobs that match, on one queue or on all in the principal's scope. It includes their history.
func (a *Admin) SearchJobs(ctx context.Context, req api.JobSearchRequest) (api.JobSearch, error) {
	return a.searchJobs(ctx, req, withReadableHistory)
}

// historyUse says what a search does about the jobs that are in a database.
type historyUse int

const (
	withoutHistory      historyUse = iota
	withReadableHistory            // it reports what it cannot read as a gap
	withWholeHistory               // it fails if it cannot read one
)

func historyFor(bulkAction string) historyUse {
	if bulkAction == api.JobsForget {
		return withWholeHistory
	}
	return withoutHistory
}

func (a *Admin) searchJobs(ctx context.Context, req api.JobSearchRequest, use historyUse) (api.JobSearch, error) {
	queues, err := a.jobQueues(ctx, req.Queue)
	if err != nil {
		return api.JobSearch{}, err
	}
	search, skipped, err := compileJobFilter(req.Filter)
	if err != nil {
		return api.JobSearch{}, err
	}
	search.Queues, search.Cursor, search.Limit = queues, req.Cursor, cmp.Or(req.Max, api.DefaultPageSize)
	both := redisbroker.HistorySearch{JobSearch: search, Implied: impliedWords(req.Filter.Where), TopLevelFirst: req.TopLevelFirst}
	if both.Words, err = jobhistory.ParseWords(req.Words); err != nil {
		return api.JobSearch{}, err
	}
	gaps, err := a.addHistories(ctx, &both, use)
	if err != nil {
		return api.JobSearch{}, err
	}
	page, unreadHistory, err := a.broker.JobHistory().Search(ctx, both)
	for _, queue := range slices.Sorted(maps.Keys(unreadHistory)) {
		if use == withWholeHistory {
			return api.JobSearch{}, unreadHistory[queue]
		}
		gaps = append(gaps, fmt.Sprintf("the history of queue %q cannot be read: %s", queue, sharedText(unreadHistory[queue])))
	}
	if err = cmp.Or(err, page.Unavailable[req.Queue]); err != nil {
		return api.JobSearch{}, err
	}
	found := api.JobSearch{Next: page.Next, Examined: page.Examined, Incomplete: gapsIn(&page, skipped, gaps)}
	found.SearchedSince, found.MoreChildren = api.Time(page.Since), page.MoreChildren
	found.Jobs = convert.All(page.Jobs, func(job *broker.Job) api.Job { return convert.Job(job.Queue, job) })
	if req.TopLevelFirst {
		a.countChildren(ctx, found.Jobs)
	}
	return found, nil
}

// searchWholeWords is searchJobs for an action. It adds the jobs that it leaves out to partial.
func (a *Admin) searchWholeWords(ctx context.Context, req api.JobSearchRequest, use historyUse, partial *api.PartialMatches) (api.JobSearch, error) {
	words, badWords := jobhistory.ParseWords(req.Words)
	page, err := a.searchJobs(ctx, req, use)
	if err = cmp.Or(err, badWords); err != nil {
		return page, err
	}
	found := page.Jobs
	page.Jobs = nil
	for i := range found {
		switch isWhole, longer, err := a.hasWholeWords(ctx, &found[i], words); {
		case err != nil:
			return page, err
		case isWhole:
			page.Jobs = append(page.Jobs, found[i])
		case longer != "":
			partial.Add(1, longer)
		}
	}
	return page, nil
}

// hasWholeWords is Words.MatchWhole for a job that a search has found in either store, and so lacks its input. A job that has gone is no match.
func (a *Admin) hasWholeWords(ctx context.Context, job *api.Job, words jobhistory.Words) (isWhole bool, longer string, _ error) {
	if len(words) == 0 {
		return true, "", nil
	}
	stored, err := a.broker.JobWithInput(ctx, job.Queue, job.ID, job.UID)
	var archived *redisbroker.ArchivedJob
	if err == nil {
		archived, err = a.copyWithInput(ctx, job.Queue, &stored)
	} else {
		archived, err = a.archivedJob(ctx, job.JobRef, "", err)
	}
	switch {
	case errors.Is(err, broker.ErrUnknownJob):
		return false, "", nil
	case err != nil:
		return false, "", err
	case archived != nil:
		stored = archived.Job
	}
	isWhole, longer = words.MatchWhole(&stored)
	return isWhole, longer, nil
}

// addHistories gives a search the histories of its queues, if it is to read them, and returns what it will miss.
func (a *Admin) addHistories(ctx context.Context, search *redisbroker.HistorySearch, use historyUse) (gaps []string, _ error) {
	if search.Status != "" && !search.Status.Done() {
		return nil, nil
	}
	search.History = map[string]jobhistory.Store{}
	for _, queue := range search.Queues {
		q, err := a.broker.QueueSettings(ctx, queue)
		if err != nil || q.Jobs.History.Database == "" { // the search reports the error
			continue
		}
		store, err := a.historyOf(&q)
		switch {
		case use == withoutHistory:
			gaps = append(gaps, fmt.Sprintf("a bulk action leaves out the jobs of queue %q that are only in its history", queue))
		case err != nil && use == withWholeHistory:
			return nil, err
		case err != nil:
			gaps = append(gaps, fmt.Sprintf("the history of queue %q is in database %s, and %v", queue, q.Jobs.History.Database, errNoDatabase))
		default:
			search.History[queue] = store
			if lost, until, _ := a.broker.JobHistory().HistoryGap(ctx, &q); lost > 0 && !until.Before(search.Since) {
				gaps = append(gaps, fmt.Sprintf("the history of queue %q lacks %s that Redis evicted before the copy or the database rejected or lost, last at %s",
					queue, english.Plural(lost, "job"), until.UTC().Format(time.RFC3339)))
			}
		}
	}
	return gaps, nil
}

var propertyEqualsText = regexp.MustCompile(`^\s*[A-Za-z]\w*\s*=\s*'([^']+)'\s*$`)

// impliedWords returns words that each job has which meets the condition. It knows only the commonest form, such as customer = 'ada'.
func impliedWords(where string) jobhistory.Words {
	parts := propertyEqualsText.FindStringSubmatch(where)
	if parts == nil {
		return nil
	}
	words, _ := jobhistory.ParseWords(parts[1]) // without them the search is only slower
	return words
}

// jobQueues returns only, or without it the job queues that the principal may read.
func (a *Admin) jobQueues(ctx context.Context, only string) (names []string, err error) {
	if only != "" && !strings.Contains(only, "*") {
		return []string{only}, mayRead(ctx, only)
	}
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	defined, err := a.broker.Defined(ctx)
	for i := range defined.Queues {
		if q := &defined.Queues[i]; q.Jobs.On() && principal(ctx).InScope(q.Name) && api.MatchesQueue(only, q.Name) {
			names = append(names, q.Name)
		}
	}
	slices.Sort(names)
	return names, err
}

// compileJobFilter also returns where the search counts the jobs on which the condition fails.
func compileJobFilter(f api.JobFilter) (model.JobSearch, *api.Skipped, error) {
	search := model.JobSearch{Status: f.Status, IDPrefix: f.IDPrefix, Version: f.Version, Since: f.Since, Until: f.Until}
	if !f.Until.IsZero() && !f.Until.After(f.Since) {
		return search, nil, broker.ErrInvalid.With("until is not after since, so the time range is empty")
	}
	matcher, err := f.Compile()
	if err != nil {
		return search, nil, err
	}
	if search.Match = matcher.Func(); f.Type != "" {
		search.Match = func(m *broker.Message) bool { return m.Type == f.Type && matcher.Match(m) }
	}
	return search, &matcher.Skipped, nil
}

func gapsIn(page *model.JobPage, skipped *api.Skipped, gaps []string) string {
	if page.NotKept > 0 {
		gaps = append(gaps, "skipped "+english.Plural(page.NotKept, "job")+" whose type and properties were not kept")
	}
	if page.NoVersion > 0 {
		gaps = append(gaps, "skipped "+english.Plural(page.NoVersion, "finished job")+" without a version, which workers and older hosts do not record")
	}
	if skipped.Count > 0 {
		gaps = append(gaps, fmt.Sprintf("the condition failed on %s, first on %s", english.Plural(skipped.Count, "job"), skipped.First))
	}
	for _, queue := range slices.Sorted(maps.Keys(page.Unavailable)) {
		gaps = append(gaps, fmt.Sprintf("queue %q cannot be read: %s", queue, sharedText(page.Unavailable[queue])))
	}
	return english.Truncate(strings.Join(gaps, "; "), 600)
}
