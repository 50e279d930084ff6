package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/runner/postgres"
	"parley/test/swarm/internal/program"
)

const historyKey = "jobs.history.database"

// archivedJob is a row of the job history.
type archivedJob struct{ ID, Random, Status string }

func archivedAs(j *broker.Job) archivedJob {
	_, random, _ := strings.Cut(j.UID, "-") // a job that was restored after a loss has another number
	return archivedJob{j.ID, random, string(j.Status)}
}

// checkJobHistory checks that each finished job is in the history once, with its final state: those that Redis still has, and
// those that it has evicted.
func (w *world) checkJobHistory() (problems []string, err error) {
	if !w.has[historyKey] {
		return nil, nil
	}
	found, err := w.collect()
	if err != nil {
		return nil, err
	}
	db, err := postgres.Open(w.broker, postgres.Options{Name: "app", URL: w.database.URL, Namespace: w.namespace})
	if err != nil {
		return nil, err
	}
	defer db.Close()
	for _, q := range w.all(anyJobQueue) {
		if q.settings[historyKey] == nil {
			continue
		}
		var rows []archivedJob
		const query = `SELECT coalesce(json_agg(json_build_object('ID', id, 'Random', substr(uid, strpos(uid, '-') + 1), 'Status', status)), '[]')
			FROM parley.job_history WHERE queue = $1`
		if err := w.sql.QueryRow(w.ctx, query, q.name).Scan(&rows); err != nil {
			return nil, err
		}
		for i := range found.jobs[q.name] {
			want := archivedAs(&found.jobs[q.name][i])
			copies := slices.DeleteFunc(slices.Clone(rows), func(row archivedJob) bool { return row.ID != want.ID || row.Random != want.Random })
			if len(copies) != 1 || copies[0] != want {
				problems = append(problems, fmt.Sprintf("rule 2: the history of %q has %v for the job %v", q.name, copies, want))
			}
		}
		problems = slices.Concat(problems, w.checkEvictedJobs(q, rows, found), w.compareRows(db, q, found.jobs[q.name]))
		settings, err := w.broker.QueueSettings(w.ctx, q.name)
		if err != nil {
			return nil, err
		}
		if gap, _, _ := w.broker.JobHistory().HistoryGap(w.ctx, &settings); gap > 0 && !w.isShortOfMemory() {
			problems = append(problems, fmt.Sprintf("rule 2: the history of %q lacks %d jobs, although Redis had room", q.name, gap))
		}
	}
	return problems, nil
}

// compareRows checks that the history has the result, the error and the input that Redis has of each job.
func (w *world) compareRows(db *postgres.Database, q *entity, jobs []broker.Job) (problems []string) {
	_, store := db.JobHistory()
	for i := range jobs {
		inRedis, err := w.broker.JobHistory().JobWithInput(w.ctx, q.name, jobs[i].ID, jobs[i].UID)
		if errors.Is(err, broker.ErrUnknownJob) { // it was evicted meanwhile
			continue
		}
		row, notFound := w.broker.JobHistory().FindArchived(w.ctx, store, q.name, jobs[i].ID, jobs[i].UID, "")
		if err = cmp.Or(err, notFound); err != nil {
			problems = append(problems, fmt.Sprintf("rule 2: the job %q of %q: %v", jobs[i].ID, q.name, err))
			continue
		}
		archived := &row.Job
		hasSameEnd := bytes.Equal(archived.Result, inRedis.Result) && archived.Reason == inRedis.Reason && archived.Error == inRedis.Error
		hasInput := inRedis.Input == nil || inRedis.Input.Body == nil || archived.Input != nil && bytes.Equal(archived.Input.Body, inRedis.Input.Body)
		if !hasSameEnd || !hasInput {
			problems = append(problems, fmt.Sprintf("rule 2: the history of %q has %+v for the job %+v", q.name, *archived, inRedis))
		}
	}
	return problems
}

// checkEvictedJobs finds the jobs that ran by their attempts, because Redis may have evicted them.
func (w *world) checkEvictedJobs(q *entity, rows []archivedJob, found *evidence) (problems []string) {
	mayLoseJobs := w.isShortOfMemory() || w.has["recreate"] || slices.ContainsFunc(losses, func(loss string) bool { return w.has[loss] })
	if mayLoseJobs {
		return nil
	}
	for _, c := range w.clients {
		hasRun := func(m program.Mark) bool { return m.Job == c.name }
		isArchived := func(row archivedJob) bool { return row.ID == c.name }
		if c.queue == q && slices.ContainsFunc(found.attempts, hasRun) && !slices.ContainsFunc(rows, isArchived) {
			problems = append(problems, fmt.Sprintf("rule 2: the job %q of %q has run, but is not in the history", c.name, q.name))
		}
	}
	return problems
}

// forgetJobs erases the completed jobs from Redis, as job forget does. What that leaves is a stray key later.
func (w *world) forgetJobs() {
	for _, q := range w.all(anyJobQueue) {
		w.insist("forget jobs", func() error {
			page, err := w.broker.ListJobs(w.ctx, q.name, broker.JobCompleted, "", model.MaxJobPage)
			if err != nil {
				return err
			}
			uids := make([]string, len(page.Jobs))
			for i := range page.Jobs {
				uids[i] = page.Jobs[i].UID
			}
			return w.broker.JobHistory().Forget(w.ctx, q.name, uids)
		})
	}
}
