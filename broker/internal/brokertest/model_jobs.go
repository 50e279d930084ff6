package brokertest

import (
	"slices"
	"time"

	"parley/broker"
)

// modelJob is the expected state of one job, according to docs/concepts/jobs.md.
type modelJob struct {
	id, uid      string // uid is "" until the broker has reported the job
	body, tenant string
	status       broker.JobStatus
	deadLetter   bool
	cancelling   bool
	holder       *jobHolder
	after        *modelJob // the unfinished job that this debounced one waits for

	created, due, finished time.Time
	endedIn                int // the step that made it final; 0 while it is unfinished

	attempts, failures int
	history            int // failed attempts that the broker has shown
	resubmitted        bool
	postponed          bool
	progress, result   string

	inDoubt   bool // a reader with an inbox received it, and has not confirmed that the database lacks its commit
	committed bool // in the database
	number    int64
}

// jobModel is the reference model of one job queue.
type jobModel struct {
	hadInbox bool // a reader with an inbox has taken a job

	settings broker.QueueSettings
	now      time.Time
	step     int
	jobs     []*modelJob // oldest first
	effects  int         // sends of committed attempts
	rejected int         // their starts that a cancelled job kept from its id: transfer dead letters
	seen     map[string]int
}

func (m *jobModel) where(ok func(*modelJob) bool) []*modelJob {
	return slices.DeleteFunc(slices.Clone(m.jobs), func(j *modelJob) bool { return !ok(j) })
}

func (m *jobModel) withStatus(statuses ...broker.JobStatus) []*modelJob {
	return m.where(func(j *modelJob) bool { return j.endedIn == 0 && slices.Contains(statuses, j.status) })
}

// unfinished returns the jobs that hold an id: none, one, or one and its follower.
func (m *jobModel) unfinished(id string) []*modelJob {
	return m.where(func(j *modelJob) bool { return j.id == id && j.endedIn == 0 })
}

// mayHaveRun reports whether a store that lost writes could have delivered a scheduled job to a reader with an inbox.
func (m *jobModel) mayHaveRun(job *modelJob) bool {
	return m.hadInbox && !job.due.After(m.now) && len(m.unfinished(job.id)) == 1
}

// start returns the job that the message started, debounced or repeated.
func (m *jobModel) start(out broker.Outgoing) (job *modelJob, duplicate bool) {
	holding := m.unfinished(out.MessageID)
	if len(holding) > 0 {
		job = holding[len(holding)-1]
	}
	due := m.now.Add(out.Delay + out.Debounce)
	switch {
	case job != nil && out.Debounce == 0:
		m.seen["duplicate"]++
		return holding[0], true
	case job != nil && job.status == broker.JobScheduled && !job.cancelling && !m.mayHaveRun(job):
		m.seen["debounce"]++
		latest := slices.MaxFunc([]time.Time{job.created.Add(m.settings.Jobs.MaxWait), job.due}, time.Time.Compare)
		due = slices.MinFunc([]time.Time{due, latest}, time.Time.Compare)
	default:
		if job != nil {
			m.seen["follower"]++
		}
		job = &modelJob{id: out.MessageID, status: broker.JobQueued, created: m.now, after: job}
		if due.After(m.now) {
			job.status = broker.JobScheduled
		}
		m.jobs = append(m.jobs, job)
	}
	job.body, job.tenant, job.due = string(out.Body), out.Properties[tenantKey], due
	return job, false
}

// startFromHandler keeps a start that would be dropped in favour of a job that will not do its work.
func (m *jobModel) startFromHandler(out broker.Outgoing) {
	if job, duplicate := m.start(out); duplicate && job.cancelling {
		m.rejected++
	}
}

func (m *jobModel) end(job *modelJob, status broker.JobStatus) {
	m.seen[string(job.status)+" to "+string(status)]++
	job.status, job.finished, job.endedIn = status, m.now, m.step
	job.holder, job.after, job.deadLetter, job.cancelling = nil, nil, false, false
	for _, follower := range m.unfinished(job.id) {
		follower.after = nil
	}
}

func (m *jobModel) cancel(job *modelJob) {
	for _, follower := range m.where(func(j *modelJob) bool { return j.after == job }) {
		m.end(follower, broker.JobCancelled)
	}
	job.cancelling = true
	switch {
	case job.holder != nil:
	case !job.inDoubt:
		m.end(job, broker.JobCancelled)
	default: // the job is in doubt, and only a new delivery can check the database for its commit
		m.seen["cancel in doubt"]++
		m.requeue(job)
	}
}

func (m *jobModel) requeue(job *modelJob) {
	if job.deadLetter {
		job.failures, job.resubmitted = 0, true
	}
	job.status, job.holder, job.deadLetter = broker.JobQueued, nil, false
}

func (m *jobModel) backOff(job *modelJob, pause time.Duration) {
	if m.requeue(job); pause > 0 {
		job.status, job.due = broker.JobRetrying, m.now.Add(pause)
	}
}

func (m *jobModel) bury(job *modelJob) {
	job.status, job.holder, job.deadLetter = broker.JobFailed, nil, true
}

func (m *jobModel) fail(job *modelJob, pause time.Duration) {
	if job.failures++; job.failures >= m.settings.MaxDelivery {
		m.bury(job)
	} else {
		m.backOff(job, pause)
	}
}

// remove updates a job whose message or dead letter is deleted.
func (m *jobModel) remove(job *modelJob) {
	if job.inDoubt || job.deadLetter && !job.cancelling {
		m.end(job, broker.JobFailed)
	} else {
		m.end(job, broker.JobCancelled)
	}
}

// maintain runs the model's maintenance that is due.
func (m *jobModel) maintain() {
	for _, job := range m.jobs {
		switch {
		case job.holder != nil && job.holder.until.Before(m.now):
			m.seen["lock reclaimed"]++
			switch {
			case job.cancelling:
				m.requeue(job)
			case job.inDoubt: // the crash counts, but triggers no limit
				job.failures++
				m.requeue(job)
			default:
				m.fail(job, 0)
			}
		case (job.status == broker.JobScheduled && job.after == nil || job.status == broker.JobRetrying) && !job.due.After(m.now):
			job.status = broker.JobQueued
		}
	}
}

// atLimit reports whether max_concurrency holds the job back.
func (m *jobModel) atLimit(job *modelJob) bool {
	running := m.where(func(j *modelJob) bool { return j.holder != nil && j.tenant == job.tenant })
	return m.settings.Fairness.MaxConcurrency > 0 && len(running) >= m.settings.Fairness.MaxConcurrency
}
