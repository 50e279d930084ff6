package jobs

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"time"

	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/jobhistory"
)

// Search is a model.JobSearch that can also match words and read the history.
type Search struct {
	model.JobSearch
	Words jobhistory.Words
	// Implied are in the text of every job that Match selects, and let a database use its index.
	Implied jobhistory.Words
	History map[string]jobhistory.Store // by queue

	TopLevelFirst bool // as in api.JobSearchRequest
}

// A cursor has the position in a queue's history under the queue's name with these suffixes. No name has a control character.
const (
	historyNumber = "\x00number"
	historyTime   = "\x00time"
)

const largestHistoryScan = 2048

// historyScans continues the scans that positions has, or begins all for nil.
func historyScans(search *Search, positions map[string]uint64) (scans []*scan) {
	if search.Status != "" && !search.Status.Done() {
		return nil
	}
	for _, queue := range search.Queues {
		number, hasMore := positions[queue+historyNumber]
		if store := search.History[queue]; store != nil && (hasMore || positions == nil) {
			s := &scan{queue: queue, store: store, below: number}
			if number > 0 {
				s.reached = time.UnixMilli(int64(positions[queue+historyTime]))
			}
			scans = append(scans, s)
		}
	}
	return scans
}

// fillFromHistory is fill for a scan of the history.
func (js *Jobs) fillFromHistory(ctx context.Context, s *scan, search *Search) error {
	e, err := js.dir.QueueEntry(ctx, s.queue)
	if err != nil {
		return err
	}
	s.size = min(cmp.Or(4*s.size, search.Limit+1), largestHistoryScan)
	rows, err := s.store.Scan(ctx, jobhistory.Query{
		Queue: s.queue, After: jobhistory.Position{Created: s.reached, Number: int64(s.below)}, Status: search.Status, IDPrefix: search.IDPrefix,
		Since: search.Since, Until: search.Until, Words: slices.Concat(search.Words, search.Implied), HidesInput: e.Settings.Jobs.DropInput, Limit: s.size,
	})
	for i := range rows {
		a := archivedFrom(&rows[i], e.Settings.Jobs.DropInput)
		s.unread = append(s.unread, candidate{
			queue: s.queue, uid: a.Job.UID, id: a.Job.ID, header: a.fields[layout.FieldHeader], created: a.Job.CreatedAt, archived: &a.Job,
			isChild: a.Job.ParentID != "",
		})
		s.unread[len(s.unread)-1].noteVersion(&a.Job)
	}
	if s.atEnd = len(rows) < s.size; s.atEnd && err == nil {
		s.oldest, err = s.store.Oldest(ctx, s.queue) // the database has examined the rows that it did not return
	}
	return err
}

// readCandidates reads the words and versions of candidates in Redis, a few at a time because inputs and errors may be large.
func (js *Jobs) readCandidates(ctx context.Context, s *scan, search *Search) error {
	hasWords, input := len(search.Words) > 0, noInput
	if hasWords {
		input = jobhistory.MaxSearchedInput
	}
	for some := range slices.Chunk(s.unread, 64) {
		uids := make([]string, len(some))
		for i := range some {
			uids[i] = some[i].uid
		}
		jobs, err := js.read(ctx, s.queue, input, uids...)
		if err != nil {
			return err
		}
		for i := range jobs {
			some[i].isGone = jobs[i].UID == ""
			some[i].lacksWords = hasWords && !search.Words.Match(&jobs[i])
			some[i].noteVersion(&jobs[i])
		}
	}
	return nil
}

// byNextCandidate orders scans so that the two copies of a job are adjacent, with the one in Redis as the greater.
func byNextCandidate(a, b *scan) int {
	x, y := &a.unread[0], &b.unread[0]
	if order := cmp.Or(x.created.Compare(y.created), cmp.Compare(y.queue, x.queue)); order != 0 {
		return order
	}
	return cmp.Or(cmp.Compare(numberOf(x.uid), numberOf(y.uid)), cmp.Compare(record.Flag(a.store == nil), record.Flag(b.store == nil)))
}

// takeCopy removes the history's copy of a job that was just taken from Redis. That copy stands in if the job is evicted meanwhile.
func (js *Jobs) takeCopy(ctx context.Context, c *candidate, open []*scan, search *Search) {
	for _, s := range open {
		if s.store == nil || s.queue != c.queue || s.isDone() || s.unread[0].uid != c.uid {
			continue
		}
		if archived := s.take(); c.isGone {
			*c = archived
		} else {
			c.archived = archived.archived
		}
		js.fill(ctx, s, search)
	}
}

// identity is the same for a job that has another number since a failover.
func (c *candidate) identity() string { return strconv.Quote(c.queue) + randomOf(c.uid) + c.id }

// searchedSince returns the creation time back to which a search has examined all jobs, or zero if it has seen none.
func searchedSince(scans []*scan, search *Search, last time.Time, hasMore bool) time.Time {
	for _, s := range scans {
		if !hasMore && !s.oldest.IsZero() && (last.IsZero() || s.oldest.Before(last)) {
			last = s.oldest
		}
	}
	if !last.IsZero() && last.Before(search.Since) {
		return search.Since
	}
	return last
}
