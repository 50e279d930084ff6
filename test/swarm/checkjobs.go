package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"slices"
	"time"

	"parley/broker"
	"parley/test/swarm/internal/program"
)

// jobOf returns the id of the task's job. That of a child is known only from its marks.
func (c *checker) jobOf(t task, mark *program.Mark) string {
	isShared := func(other *client) bool { return other.sharesID() && other.name == mark.Job }
	if t.jobID != "" || slices.ContainsFunc(c.allClients(), isShared) {
		return t.jobID
	}
	return mark.Job
}

func (c *checker) isRecordOf(t task, j *broker.Job) bool {
	return j.ID == t.jobID && c.isRerun(t, j) == (t.run == secondRun)
}

// finishOf returns a time by which the task's job had ended, or zero.
func (c *checker) finishOf(t task) time.Time {
	if end := c.endOf(t); end != nil && !end.FinishedAt.IsZero() {
		return end.FinishedAt.Add(roundingMicros * time.Microsecond)
	}
	return time.Time{}
}

// endOf returns the final record of the task's job, or nil if nobody saw it.
func (c *checker) endOf(t task) (end *broker.Job) {
	for i, j := range c.jobs[t.queue.name] {
		if c.isRecordOf(t, &j) && isFinal(&j) {
			end = &c.jobs[t.queue.name][i]
		}
	}
	if seen, e := c.happened(sawEnd, t.ID); end == nil && seen == surely {
		return e.job
	}
	return end
}

// checkJob checks that a job ended once, and as its effects say. ends are the attempts that may have completed it.
func (c *checker) checkJob(t task, ends []*program.Mark) {
	if t.jobID == "" {
		return
	}
	records := 0
	for _, j := range c.jobs[t.queue.name] {
		if c.isRecordOf(t, &j) {
			records++
		}
	}
	hasCommitted := len(ends) > 0 && t.queue.consumer == handler
	mayLackRecord := cmp.Or(evictedJob.onlyIf(t.queue.evicts), deletedQueue.onlyIf(c.since(t.since, deleteQueue, t.queue.name)))
	if records > 1 || records == 0 && hasCommitted && !c.excused(mayLackRecord, t.ID) {
		c.fail(2, "%s has %d records as the job %q of %q", t.ID, records, t.jobID, t.queue.name)
	}
	end := c.endOf(t)
	if end == nil {
		return
	}
	if seen, e := c.happened(sawEnd, t.ID); seen == surely && (e.job.Status != end.Status || !bytes.Equal(e.job.Result, end.Result)) {
		c.fail(2, "%s ended twice: as %s with %q, and as %s with %q", t.ID, e.job.Status, e.job.Result, end.Status, end.Result)
	}
	if t.priority != 0 && end.Status == broker.JobCompleted && end.Priority != t.priority {
		c.fail(2, "%s was started with priority %d, and ended with %d", t.ID, t.priority, end.Priority)
	}
	c.checkBackoffs(t.queue, t.ID, end.Attempts, t.Action != nil && !c.since(time.Time{}, retryJob, t.ID))
	t.ended = c.finishOf(t)
	isResult := func(m *program.Mark) bool { return m.Attempt == resultOf(end).Attempt }
	mayEndUnnoticed := t.Action == nil || end.Status == broker.JobFailed
	confirmed, _ := c.happened(completed, t.ID)
	switch {
	case t.started == never:
		c.fail(2, "%s was never started, but is %s", t.ID, end.Status)
	case end.Status == broker.JobCompleted:
		if !slices.ContainsFunc(ends, isResult) && !c.excused(c.deletion(t), t.ID) {
			c.fail(2, "%s is completed with the result %.200q, which is not that of a committed last step", t.ID, end.Result)
		}
	case (hasCommitted || confirmed == surely) && !(mayEndUnnoticed && c.excused(c.removal(t), t.ID)):
		c.fail(2, "%s is %s (%s), although it committed its last step", t.ID, end.Status, end.Error)
	case (end.Status == broker.JobCancelled || t.Action != nil) && !t.mayBeCancelledBy(t.ended) && !c.excused(c.removal(t), t.ID):
		c.fail(2, "%s is %s (%s), although nobody cancelled it", t.ID, end.Status, end.Error)
	}
}

func resultOf(j *broker.Job) (mark program.Mark) {
	_ = json.Unmarshal(j.Result, &mark) // anything else is no attempt's result
	return mark
}

// checkResults also covers the jobs whose ids the checker does not know.
func (c *checker) checkResults() {
	for _, q := range c.all(anyJobQueue) {
		for _, j := range c.jobs[q.name] {
			isUnexplained := j.Status == broker.JobCompleted && !c.results[resultOf(&j).Attempt]
			if isUnexplained && !c.excused(deletedQueue.onlyIf(c.since(j.CreatedAt, deleteQueue, q.name)), j.ID) {
				c.fail(2, "the job %q of %q is completed with the result %.200q, which no program gave", j.ID, q.name, j.Result)
			}
		}
	}
}

// checkCancel checks that no work committed after a confirmed cancel of that kind. With a database, the attempt that was running may.
func (c *checker) checkCancel(t task, kind verb, steps ...*program.Mark) {
	cancelled, e := c.happened(kind, t.ID)
	late := slices.DeleteFunc(slices.Clone(steps), func(m *program.Mark) bool { return m == nil || m.At < e.end.UnixMicro() })
	if cancelled == surely && len(late) > 0 && !c.excused(commitAfterCancel.onlyIf(len(late) == 1 && t.queue.database), t.ID) {
		c.fail(2, "%s was cancelled at %s, but then committed %s", t.ID, clock(e.end), describe(late[len(late)-1]))
	}
}
