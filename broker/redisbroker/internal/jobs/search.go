package jobs

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/jobhistory"
)

const (
	maxExamined   = 250_000         // jobs, for one page of a search
	maxScanTime   = 3 * time.Second // so that a slow server gives a cursor, and not a timeout
	firstScan     = 32              // jobs in a queue's first call, since most queues add little to a page
	largestScan   = 256
	parallelScans = 16

	// maxPassedChildren bounds a page that looks for top-level jobs, which the console repeats every few seconds. It gets past the largest workflow.
	maxPassedChildren = 2 * model.MaxJournalEntries
)

// candidate is one job in a reply of job_scan, or in the history.
type candidate struct {
	queue, uid, id, header string
	created                time.Time
	lacksWords, isGone     bool
	isChild                bool
	version                string           // as Job.Version or Job.EndedBy; of Redis only if the search needs it
	attempts               []broker.Attempt // those that failed; known with version
	hasEnded               bool             // it has completed or failed; known with version
	archived               *broker.Job      // its copy in the history
}

func (c *candidate) noteVersion(job *broker.Job) {
	c.version, c.hasEnded = cmp.Or(job.Version, job.EndedBy), job.Status == broker.JobCompleted || job.Status == broker.JobFailed
	c.attempts = job.Attempts
}

// scan iterates over the jobs of one queue, newest first.
type scan struct {
	queue   string
	below   uint64 // jobs with this number or a higher one have been examined; 0 at the start
	next    uint64 // the value of below once unread is empty
	unread  []candidate
	size    int
	atEnd   bool // nothing follows unread
	failure error
	ahead   func() ([]string, error) // the next call, if it has begun

	store   jobhistory.Store // nil for a scan of Redis
	reached time.Time        // when the last candidate taken was created
	oldest  time.Time        // of all jobs in store, once atEnd
}

func (s *scan) isDone() bool { return s.atEnd && len(s.unread) == 0 }

// take removes the newest candidate.
func (s *scan) take() candidate {
	c := s.unread[0]
	s.unread, s.below, s.reached = s.unread[1:], uint64(numberOf(c.uid)), c.created
	return c
}

// fill reads on until the scan has a candidate, has ended or has failed.
func (js *Jobs) fill(ctx context.Context, s *scan, search *Search) {
	for len(s.unread) == 0 && !s.atEnd {
		if s.store != nil {
			if s.failure = js.fillFromHistory(ctx, s, search); s.failure != nil {
				s.atEnd = true
			}
			return
		}
		if s.ahead == nil {
			s.ahead = js.beginScan(ctx, s, search.Status)
		}
		reply, err := s.ahead()
		s.ahead = nil
		if err != nil {
			s.failure, s.atEnd = err, true
			return
		}
		s.unread = make([]candidate, 0, len(reply))
		for _, line := range reply[1:] {
			f := strings.SplitN(line, "|", 5)
			s.unread = append(s.unread, candidate{queue: s.queue, uid: f[0], id: record.Unescape(f[1]), header: f[4], created: record.Time(f[2]), isChild: f[3] != ""})
		}
		if len(search.Words) > 0 || search.Version != "" {
			if s.failure = js.readCandidates(ctx, s, search); s.failure != nil {
				s.unread, s.atEnd = nil, true
				return
			}
		}
		// Numbers follow the time of creation, except for the few jobs that were restored after a loss.
		isRecent := func(c candidate) bool { return !c.created.Before(search.Since) }
		isPastRange := len(s.unread) == largestScan && !slices.ContainsFunc(s.unread, isRecent)
		s.next = uint64(record.Int(reply[0]))
		s.atEnd = s.next == 0 || isPastRange
		if !s.atEnd && s.size == largestScan { // prefetch the next page while this one is matched
			s.ahead = js.beginScan(ctx, s, search.Status)
		}
	}
}

// fillAll starts all scans of histories at once, so that the timeouts of a silent database do not add up. Each store limits its own calls.
func (js *Jobs) fillAll(ctx context.Context, scans []*scan, search *Search) {
	var ofHistories sync.WaitGroup
	var ofRedis []*scan
	for _, s := range scans {
		if s.store == nil {
			ofRedis = append(ofRedis, s)
		} else {
			ofHistories.Go(func() { js.fill(ctx, s, search) })
		}
	}
	for some := range slices.Chunk(ofRedis, parallelScans) {
		var started sync.WaitGroup
		for _, s := range some {
			started.Go(func() { js.fill(ctx, s, search) })
		}
		started.Wait()
	}
	ofHistories.Wait()
}

// beginScan starts the next call of s, and returns the function that waits for its reply.
func (js *Jobs) beginScan(ctx context.Context, s *scan, status broker.JobStatus) func() ([]string, error) {
	s.size = min(cmp.Or(4*s.size, firstScan), largestScan)
	queue, below, size := s.queue, s.next, s.size
	read := sync.OnceValues(func() ([]string, error) {
		meta, err := js.metaOf(ctx, queue)
		if err != nil {
			return nil, err
		}
		return js.conn.RepeatStrings(ctx, "job_scan", meta, js.conn.Now(), string(status), below, size)
	})
	go func() { _, _ = read() }() // the caller gets the reply and the error from its own call of read
	return read
}

// SearchJobs returns one page of the jobs that match, newest first. It examines a bounded number, so a short page need not be the last.
func (js *Jobs) SearchJobs(ctx context.Context, search model.JobSearch) (model.JobPage, error) {
	page, _, err := js.Search(ctx, Search{JobSearch: search})
	return page, err
}

// Search is SearchJobs for both stores. It also returns, by queue, why a history could not be read.
func (js *Jobs) Search(ctx context.Context, search Search) (page model.JobPage, unreadHistory map[string]error, err error) {
	scans, err := scansAt(&search)
	if err = cmp.Or(err, checkPage(search.Status, search.Limit)); err != nil {
		return page, nil, err
	}
	js.fillAll(ctx, scans, &search)
	var found, children []candidate
	isFound := map[string]bool{}
	open := slices.DeleteFunc(slices.Clone(scans), (*scan).isDone)
	budget, cancel := context.WithTimeout(ctx, maxScanTime)
	defer cancel()
	isSpent := func() bool {
		return page.Examined == maxExamined || page.MoreChildren == maxPassedChildren || budget.Err() != nil
	}
	for ; len(open) > 0 && len(found) < search.Limit && !isSpent(); page.Examined++ {
		newest := slices.MaxFunc(open, byNextCandidate)
		c := newest.take()
		if newest.store == nil && len(search.History) > 0 {
			js.takeCopy(ctx, &c, open, &search)
		}
		if page.Since = c.created; matches(&c, &search.JobSearch, &page) && !(c.archived != nil && isFound[c.identity()]) {
			isFound[c.identity()] = true
			if !search.TopLevelFirst || !c.isChild {
				found = append(found, c)
			} else if page.MoreChildren++; len(children) < search.Limit {
				children = append(children, c)
			}
		}
		js.fill(ctx, newest, &search)
		open = slices.DeleteFunc(open, (*scan).isDone)
	}
	children = children[:min(len(children), search.Limit-len(found))]
	found, page.MoreChildren = append(found, children...), page.MoreChildren-len(children)
	page.Next, page.Unavailable, unreadHistory = cursorOf(open), map[string]error{}, map[string]error{}
	page.Since = searchedSince(scans, &search, page.Since, len(open) > 0)
	for _, s := range scans {
		if s.failure != nil && s.store != nil {
			unreadHistory[s.queue] = s.failure
		} else if s.failure != nil {
			page.Unavailable[s.queue] = s.failure
		}
	}
	page.Jobs, err = js.describe(ctx, found, search.Status)
	return page, unreadHistory, cmp.Or(ctx.Err(), err)
}

func matches(c *candidate, search *model.JobSearch, page *model.JobPage) bool {
	isTooLate := !search.Until.IsZero() && !c.created.Before(search.Until)
	if c.lacksWords || isTooLate || c.created.Before(search.Since) || !strings.HasPrefix(c.id, search.IDPrefix) {
		return false
	}
	return (search.Match == nil || matchesInput(c, search, page)) && (search.Version == "" || matchesVersion(c, search.Version, page))
}

// matchesVersion looks at failed attempts too, because the stable version retries what a canary has failed.
func matchesVersion(c *candidate, prefix string, page *model.JobPage) bool {
	agrees := func(digest string) bool { // a plain job keeps only the start of a digest
		return digest != "" && (strings.HasPrefix(digest, prefix) || strings.HasPrefix(prefix, digest))
	}
	if slices.ContainsFunc(c.attempts, func(a broker.Attempt) bool { return agrees(a.Digest) }) {
		return true
	}
	if c.version == "" && c.hasEnded {
		page.NoVersion++
	}
	return agrees(c.version)
}

func matchesInput(c *candidate, search *model.JobSearch, page *model.JobPage) bool {
	input := record.DecodeJobInput(c.id, c.header, nil)
	if input == nil {
		page.NotKept++
		return false
	}
	input.SessionID, input.EnqueuedAt, input.SequenceNumber = c.id, c.created, numberOf(c.uid)
	return search.Match(input)
}

// describe reads the jobs in full, except those that have gone or left the status meanwhile. Redis is preferred to the history.
func (js *Jobs) describe(ctx context.Context, found []candidate, status broker.JobStatus) (jobs []broker.Job, err error) {
	uids, read := map[string][]string{}, map[string][]broker.Job{}
	for _, c := range found {
		uids[c.queue] = append(uids[c.queue], c.uid)
	}
	for queue := range uids {
		if read[queue], err = js.read(ctx, queue, noInput, uids[queue]...); err != nil {
			return nil, err
		}
	}
	for _, c := range found {
		job := read[c.queue][0]
		if job.UID == "" && c.archived != nil {
			job = *c.archived
		}
		job.Queue, read[c.queue] = c.queue, read[c.queue][1:]
		if job.UID != "" && (status == "" || job.Status == status) {
			jobs = append(jobs, job)
		}
	}
	return jobs, nil
}

// cursorOf encodes the position in each queue that has more jobs.
func cursorOf(open []*scan) string {
	if len(open) == 0 {
		return ""
	}
	positions := map[string]uint64{}
	for _, s := range open {
		if s.store == nil {
			positions[s.queue] = s.below
		} else {
			positions[s.queue+historyNumber], positions[s.queue+historyTime] = s.below, uint64(max(s.reached.UnixMilli(), 0))
		}
	}
	encoded, _ := json.Marshal(positions) // cannot fail: it has only strings and numbers
	return base64.RawURLEncoding.EncodeToString(encoded)
}

// scansAt decodes a cursor. For one queue, that may also be the number of a job, as in ListJobs.
func scansAt(search *Search) (scans []*scan, err error) {
	cursor, queues := search.Cursor, search.Queues
	var positions map[string]uint64
	if number, err := strconv.ParseUint(cursor, 10, 53); err == nil && len(queues) == 1 {
		positions = map[string]uint64{queues[0]: number}
	} else if cursor != "" {
		encoded, err := base64.RawURLEncoding.DecodeString(cursor)
		if err != nil || json.Unmarshal(encoded, &positions) != nil {
			return nil, errCursor(cursor)
		}
	}
	for _, queue := range queues {
		if below, hasMore := positions[queue]; hasMore || cursor == "" {
			scans = append(scans, &scan{queue: queue, below: below, next: below})
		}
	}
	return append(scans, historyScans(search, positions)...), nil
}
