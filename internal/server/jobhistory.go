package server

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/config"
	"parley/internal/model/dialogarchive"
	"parley/internal/model/jobhistory"
	"parley/internal/runner/postgres"
	"parley/internal/system/sleep"
	"parley/internal/workflow/journal"
)

const (
	copyInterval = 500 * time.Millisecond
	// copyBackoff is longer than the leases in job_copy.lua and archive_move.lua, so that a host which cannot reach the database leaves the copy to others.
	copyBackoff = 3 * time.Second
	// cleanupRounds is how many rounds of copying pass between two cleanups.
	cleanupRounds = 10
	// pagesPerRound keeps one busy queue from delaying the others.
	pagesPerRound = 20
)

// historyCopier copies the finished jobs and moves the archived conversations that belong in one database. Any number of hosts may run one.
type historyCopier struct {
	broker        *redisbroker.Broker
	database      string
	store         jobhistory.Store
	archive       dialogarchive.Store
	horizon       time.Duration
	name          string
	log           *slog.Logger
	redact        func(string) string
	recordedKeeps map[string]time.Duration // by queue
}

// copyHistory plans the copy to db. Missing tables stop the start if the config file needs them, but an outage does not.
func (s *Server) copyHistory(ctx context.Context, db *postgres.Database, horizon time.Duration) error {
	c := &historyCopier{broker: s.broker, name: rand.Text(), log: s.log, redact: s.opt.Redactor.Redact, recordedKeeps: map[string]time.Duration{}}
	c.database, c.store = db.JobHistory()
	c.archive, c.horizon = db.DialogArchive(), horizon
	s.tasks = append(s.tasks, c.run)
	if !s.opt.Config.HasHistoryIn(c.database) {
		return nil
	}
	check := c.store.Check
	if slices.ContainsFunc(s.opt.Config.Queues, func(q config.Queue) bool { return q.ArchiveDatabase == c.database }) {
		check = c.archive.Check // a migration of 0.6 has added only the tables of jobs
	}
	if err := check(ctx); errors.Is(err, broker.ErrDatabaseSchema) {
		return err
	}
	return nil
}

func (c *historyCopier) run(ctx context.Context) {
	var wasFailing, needsCleanup bool
	for round := 0; ; round++ {
		hasMore, err := c.copyAll(ctx)
		if err == nil && (needsCleanup || wasFailing || round%cleanupRounds == 0) { // with nothing to copy, only a cleanup reaches the database
			needsCleanup, err = c.cleanUp(ctx)
		}
		wait := copyInterval
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			if wait = copyBackoff; !wasFailing {
				c.log.Warn("copying the job history failed; finished jobs and archived conversations stay in Redis until it works again", "database", c.database, "error", c.redact(err.Error()))
			}
		case wasFailing:
			c.log.Info("copying the job history works again", "database", c.database)
		case hasMore || needsCleanup:
			wait = 0
		}
		wasFailing = err != nil
		if !sleep.For(ctx, wait) {
			return
		}
	}
}

func (c *historyCopier) copyAll(ctx context.Context) (hasMore bool, failure error) {
	var sources []func() (isBehind bool, err error)
	readServerRun := sync.OnceValues(func() (string, error) { return c.store.ServerRun(ctx) })
	for _, q := range c.broker.JobHistory().QueuesWithHistory(c.database) {
		serverRun, err := readServerRun()
		if err != nil {
			return false, err
		}
		if keep := q.Jobs.History.Keep; c.recordedKeeps[q.Name] != keep { // before the first row, so that none lacks a keep
			if err := c.store.SetKeep(ctx, q.Name, keep); err != nil {
				return false, err
			}
			c.recordedKeeps[q.Name] = keep
		}
		save := func(readAt time.Time, jobs []*redisbroker.ArchivedJob) error {
			return c.save(ctx, q.Name, readAt, jobs)
		}
		sources = append(sources, func() (bool, error) {
			_, isBehind, err := c.broker.JobHistory().CopyPage(ctx, &q, jobhistory.Copier{Name: c.name, Store: c.store, ServerRun: serverRun, Horizon: c.horizon}, save)
			return isBehind, err
		})
	}
	for _, q := range c.broker.DialogArchive().Queues() {
		if q.ArchiveDatabase == c.database {
			sources = append(sources, func() (bool, error) { return c.broker.DialogArchive().MovePage(ctx, c.archive, &q, c.name, c.horizon) })
		}
	}
	for _, copyPage := range sources {
		for page := 1; ; page++ {
			isBehind, err := copyPage()
			if errors.Is(err, broker.ErrDatabaseUnreachable) {
				return false, err
			}
			if failure == nil {
				failure = err // one failing queue must not starve the others
			}
			hasMore = hasMore || isBehind && page == pagesPerRound
			if err != nil || !isBehind || page == pagesPerRound {
				break
			}
		}
	}
	return hasMore, failure
}

func (c *historyCopier) save(ctx context.Context, queue string, readAt time.Time, jobs []*redisbroker.ArchivedJob) error {
	if err := c.broker.JobHistory().ForgetRestored(ctx, c.store, queue, jobs); err != nil {
		return err
	}
	rows := make([]jobhistory.Row, len(jobs))
	for i, a := range jobs {
		if err := a.CompleteFrom(ctx, c.store, queue); err != nil {
			return err
		}
		if a.HidesInput && journal.Exists(&a.Job) {
			a.ReplaceJournal(timelineWithoutData(ctx, queue, a))
		} else if a.HidesInput {
			a.ReplaceJournal(nil)
		}
		rows[i] = a.Row()
	}
	err := c.store.Save(ctx, queue, readAt, rows)
	if rejected, ok := errors.AsType[*jobhistory.RejectedRows](err); ok {
		c.log.Error("the database rejects some jobs, so the history will lack them", "database", c.database, "queue", queue,
			"jobs", len(rejected.IDs), "first", rejected.IDs[0], "error", c.redact(rejected.Cause))
	}
	return err
}

// timelineWithoutData leaves out the results of steps and the bodies of signals, which often repeat the input.
func timelineWithoutData(ctx context.Context, queue string, a *redisbroker.ArchivedJob) []byte {
	history, err := journal.Read(ctx, a, queue, a.Job.ID, a.Job.UID)
	if err != nil { // it is damaged, and the job is still worth keeping
		return nil
	}
	steps := history.Timeline(&a.Job)
	for i := range steps {
		steps[i].Result = nil
	}
	timeline, _ := json.Marshal(steps) // without results it has only strings, numbers and times
	return timeline
}

// cleanUp deletes expired jobs, and repeats each recent forget in Redis, where a failover or a crash may have undone it.
func (c *historyCopier) cleanUp(ctx context.Context) (hasMore bool, err error) {
	queues := c.broker.JobHistory().QueuesWithHistory(c.database)
	keeps, err := c.store.Keeps(ctx) // it includes the queues that were deleted, or no longer have a history here
	hasArchive := slices.ContainsFunc(c.broker.DialogArchive().Queues(), func(q broker.QueueSettings) bool { return q.ArchiveDatabase == c.database })
	if err != nil && len(queues) == 0 && !hasArchive { // the database's other tasks log an outage
		return false, nil
	} else if err != nil {
		return false, err
	}
	for _, q := range queues {
		if keeps[q.Name] != q.Jobs.History.Keep { // the database may have lost it
			delete(c.recordedKeeps, q.Name)
		}
		keeps[q.Name] = q.Jobs.History.Keep
	}
	for queue, keep := range keeps {
		isUnfinished, err := c.store.Prune(ctx, queue, keep)
		if err != nil {
			return false, err
		}
		hasMore = hasMore || isUnfinished
	}
	for _, q := range queues {
		uids, forgetErr := c.store.Forgotten(ctx, q.Name)
		if forgetErr == nil {
			forgetErr = c.broker.JobHistory().Forget(ctx, q.Name, uids)
		}
		err = errors.Join(err, forgetErr)
	}
	return hasMore, err
}
