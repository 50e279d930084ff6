package config

import (
	"fmt"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// Jobs is the jobs of a queue. A field that is nil has its default.
type Jobs struct {
	Retention   *Duration   `yaml:"retention"`
	MaxFinished *int        `yaml:"max_finished"`
	MaxWait     *Duration   `yaml:"max_wait"`
	KeepInput   *Switch     `yaml:"keep_input" ifblank:"inputs are kept"`
	History     *JobHistory `yaml:"history" ifblank:"no history is kept"`

	MaxFinishedBytes *Size `yaml:"max_finished_bytes"`
}

// JobHistory is the jobs.history of a queue.
type JobHistory struct {
	Database string    `yaml:"database"`
	Keep     *Duration `yaml:"keep"`
}

// HasHistoryIn reports whether a queue of f keeps its finished jobs or its archive in that database.
func (f *File) HasHistoryIn(database string) bool {
	return slices.ContainsFunc(f.Queues, func(q Queue) bool {
		hasJobsThere := q.Jobs != nil && q.Jobs.History != nil && q.Jobs.History.Database == database
		return hasJobsThere || database != "" && q.ArchiveDatabase == database
	})
}

// applyTo turns jobs on in s, unless j is nil.
func (j *Jobs) applyTo(s *broker.QueueSettings) {
	if j == nil {
		return
	}
	s.Jobs, s.OnDeadLetter = broker.DefaultJobs(), "park"
	set(&s.Jobs.Retention, j.Retention)
	set(&s.Jobs.MaxFinished, j.MaxFinished)
	set(&s.Jobs.MaxWait, j.MaxWait)
	if size := j.MaxFinishedBytes; size != nil && *size != broker.MaxFinishedJobBytes { // stating the default changes no definition
		s.Jobs.MaxFinishedBytes = int(*size)
	}
	s.Jobs.DropInput = j.KeepInput != nil && !bool(*j.KeepInput)
	if j.History != nil {
		s.Jobs.History = broker.JobHistory{Database: j.History.Database, Keep: model.DefaultJobHistoryKeep}
		set(&s.Jobs.History.Keep, j.History.Keep)
	}
}

// jobs reports, at the key jobs, the settings that a job queue does not allow.
func (c *checker) jobs(q *Queue, filled *broker.QueueSettings, at ...any) {
	if q.Jobs == nil {
		return
	}
	at = append(slices.Clone(at), "jobs")
	c.atLeast(q.Jobs.MaxFinished, 1, append(at, "max_finished")...)
	if size := q.Jobs.MaxFinishedBytes; size != nil && *size == 0 {
		c.bad("max_finished_bytes must be at least 1; omit it for the default of 256MiB", append(at, "max_finished_bytes")...)
	}
	c.refuse(model.CheckJobs(filled), at...)
	if history := q.Jobs.History; history != nil && history.Database != "" {
		_, err := c.f.FindDatabase(history.Database)
		c.refuse(err, append(at, "history", "database")...)
	}
	for i, p := range c.f.Plugins {
		if p.Queue == q.Name && orZero(p.Top) > 1 {
			c.bad(fmt.Sprintf("top must be 1 on the job queue %q, because each job has a transaction of its own", q.Name), "plugins", i, "top")
		}
	}
}
