package admin

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow"
)

// This file says how the messages of a trace ended.

const (
	outcomeCommitted    = "committed"
	outcomeDeadLettered = "dead_lettered"
	outcomeUnknown      = "unknown" // steps are trimmed and can be lost, so the lack of a commit proves nothing
)

const unknownEnding = "no ending is kept: it may have been purged, moved or expired, or its history was trimmed"

// run is one of the messages that have had an id, through its resubmits and the steps of its workflow.
type run struct {
	attempts []*broker.Step
	stored   *broker.Message // nil once it has left its queue
	jobUID   string          // "" unless it is known to be a job
}

// goesOn reports whether r is an unfinished workflow, whose next step has a message with another number.
func (r *run) goesOn() bool {
	if len(r.attempts) == 0 {
		return false
	}
	last := r.attempts[len(r.attempts)-1]
	return workflow.GoesOnAfter(last.WorkflowStep) && last.Outcome != outcomeDeadLettered && last.Outcome != string(broker.JobCancelled)
}

// runsOf takes steps in the order of time.
func (t *trace) runsOf(key messageKey) (runs []*run) {
	byNumber, byJob := map[int64]*run{}, map[string]*run{}
	find := func(number, resubmitted int64, jobUID string) *run {
		r := cmp.Or(byJob[jobUID], byNumber[number], byNumber[resubmitted])
		if r == nil && len(runs) > 0 && runs[len(runs)-1].goesOn() {
			r = runs[len(runs)-1]
		}
		if r == nil || jobUID != "" && r.jobUID != "" && r.jobUID != jobUID {
			r = new(run)
			runs = append(runs, r)
		}
		r.jobUID = cmp.Or(r.jobUID, jobUID)
		byNumber[number], byJob[jobUID] = r, r
		delete(byJob, "")
		return r
	}
	for i := range t.steps {
		if s := &t.steps[i]; s.Kind == model.StepAttempt && s.Queue == key.queue && s.MessageID == key.id {
			r := find(s.Number, cmp.Or(s.Resubmitted, s.Number), s.JobUID)
			r.attempts = append(r.attempts, s)
		}
	}
	for i := range t.stored[key] {
		m := &t.stored[key][i]
		find(m.SequenceNumber, cmp.Or(m.Resubmitted, m.SequenceNumber), m.JobUID).stored = m
	}
	return runs
}

// searchForLater looks for a message of the id under a number that no step has: it was resubmitted, or the id was used again.
func (t *trace) searchForLater(ctx context.Context) error {
	for key := range t.messages {
		if key.id != t.id || !slices.ContainsFunc(t.runsOf(key), func(r *run) bool { return r.stored == nil }) {
			continue
		}
		if err := ifUnreachable(t.searchQueue(ctx, key.queue)); err != nil {
			return err
		}
	}
	return nil
}

// findJobs reads the jobs of the trace's messages. Only a job's record has its state: a workflow goes on after the attempts that are kept, and a
// job can be cancelled between two. The attempts that do not name their job get it.
func (t *trace) findJobs(ctx context.Context) (err error) {
	t.jobs = map[messageKey][]api.Job{}
	keys := slices.AppendSeq(t.storedKeys(), maps.Keys(t.messages))
	if at := slices.IndexFunc(keys, func(key messageKey) bool { return key.id == t.id }); at > 0 { // the limit must not leave it out
		keys[0], keys[at] = keys[at], keys[0]
	}
	for _, key := range keys[:min(len(keys), tracedFailures)] {
		if t.jobs[key] != nil {
			continue
		}
		if t.jobs[key], err = t.jobsOf(ctx, key); err != nil {
			return err
		}
	}
	for i := range t.steps {
		s := &t.steps[i]
		jobs := t.jobs[messageKey{s.Queue, s.MessageID}]
		if at := slices.IndexFunc(jobs, func(job api.Job) bool { return isAttemptAt(&job, s) }); at >= 0 && s.JobUID == "" {
			s.JobUID = jobs[at].UID
		}
	}
	return nil
}

// jobsOf returns the latest job of an id, those that its attempts name, and those that any of these runs again.
func (t *trace) jobsOf(ctx context.Context, key messageKey) (jobs []api.Job, _ error) {
	uids := []string{""}
	for _, r := range t.runsOf(key) {
		uids = append(uids, r.jobUID)
	}
	for i := 0; i < len(uids) && len(jobs) < tracedFailures; i++ {
		if i > 0 && (uids[i] == "" || slices.ContainsFunc(jobs, func(job api.Job) bool { return job.UID == uids[i] })) {
			continue
		}
		job, err := t.client.Job(ctx, api.JobRef{Queue: key.queue, ID: key.id, UID: uids[i]})
		if err == nil {
			jobs, uids = append(jobs, job), append(uids, job.RerunOf)
		} else if ifUnreachable(err) != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(jobs, func(a, b api.Job) int { return b.Stored.CreatedAt.Compare(a.Stored.CreatedAt) })
	return jobs, nil
}

// isAttemptAt goes by time only if a number is not known, or for a workflow, whose steps have several.
func isAttemptAt(job *api.Job, s *broker.Step) bool {
	if s.Number == 0 || job.Stored.SequenceNumber == 0 || s.WorkflowStep != "" {
		return !job.Stored.CreatedAt.After(s.At)
	}
	return s.Number == job.Stored.SequenceNumber
}

func endingOf(last *broker.Step) (outcome, text string) {
	switch {
	case last.Reason == model.ReasonWorkflowFailed:
		return string(broker.JobFailed), ""
	case last.Outcome == outcomeCommitted, last.Outcome == string(broker.JobCancelled):
		return last.Outcome, ""
	}
	return outcomeUnknown, unknownEnding
}
