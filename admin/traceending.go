package admin

import (
	"context"
	"maps"
	"slices"

	"parley/api"
	"parley/broker"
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
}

// goesOn reports whether r is an unfinished workflow, whose next step has a message with another number.
func (r *run) goesOn() bool {
	last := r.attempts[len(r.attempts)-1]
	return workflow.GoesOnAfter(last.WorkflowStep) && last.Outcome != outcomeDeadLettered && last.Outcome != string(broker.JobCancelled)
}

// runsOf takes steps in the order of time.
func (t *trace) runsOf(key messageKey) (runs []*run) {
	byNumber := map[int64]*run{}
	find := func(number, resubmitted int64) *run {
		if byNumber[number] == nil && resubmitted != 0 {
			byNumber[number] = byNumber[resubmitted]
		}
		if byNumber[number] == nil && len(runs) > 0 && runs[len(runs)-1].goesOn() {
			byNumber[number] = runs[len(runs)-1]
		}
		if byNumber[number] == nil {
			byNumber[number] = new(run)
			runs = append(runs, byNumber[number])
		}
		return byNumber[number]
	}
	for i := range t.steps {
		if s := &t.steps[i]; s.Kind == broker.StepAttempt && s.Queue == key.queue && s.MessageID == key.id {
			r := find(s.Number, s.Resubmitted)
			r.attempts = append(r.attempts, s)
		}
	}
	if m, isStored := t.stored[key]; isStored {
		find(m.SequenceNumber, m.Resubmitted).stored = &m
	}
	return runs
}

// searchForLater looks for a message of the id under a number that no step has: it was resubmitted, or the id was used again.
func (t *trace) searchForLater(ctx context.Context) error {
	for key := range t.messages {
		if _, isStored := t.stored[key]; isStored || key.id != t.id {
			continue
		}
		if err := ifUnreachable(t.searchQueue(ctx, key.queue)); err != nil {
			return err
		}
	}
	return nil
}

// withJobs gives a message that is no longer stored the status of its job: a workflow goes on after the attempts that are kept, and a job can be
// cancelled between two. A later job of that id gets a row of its own.
func (t *trace) withJobs(ctx context.Context, rows []api.TraceStep) ([]api.TraceStep, error) {
	ended := slices.Sorted(maps.Keys(t.ended))
	for _, i := range ended[:min(len(ended), tracedFailures)] {
		last := t.ended[i]
		key := messageKey{last.Queue, last.MessageID}
		found, err := t.client.Job(ctx, api.JobRef{Queue: key.queue, ID: key.id})
		if ifUnreachable(err) != nil {
			return nil, err
		} else if err != nil {
			continue
		}
		_, isStored := t.stored[key]
		runs := t.runsOf(key)
		isOfJob := func(r *run) bool { return r.stored == nil && isAttemptAt(&found, r.attempts[len(r.attempts)-1]) }
		switch {
		case isAttemptAt(&found, last):
			rows[i].Outcome, rows[i].Text = string(found.Status), found.Stored.Error
		case !isStored && !slices.ContainsFunc(runs, isOfJob) && slices.Contains(runs[len(runs)-1].attempts, last):
			rows = append(rows, jobRow(key.queue, &found))
		}
	}
	return rows, nil
}

// isAttemptAt goes by time only if a number is not known, or a workflow has gone on to another.
func isAttemptAt(job *api.Job, s *broker.Step) bool {
	if s.Number == 0 || job.Stored.SequenceNumber == 0 || workflow.GoesOnAfter(s.WorkflowStep) && s.Outcome == outcomeCommitted {
		return !job.Stored.CreatedAt.After(s.At)
	}
	return s.Number == job.Stored.SequenceNumber
}

func endingOf(last *broker.Step) (outcome, text string) {
	switch {
	case last.Reason == broker.ReasonWorkflowFailed:
		return string(broker.JobFailed), ""
	case last.Outcome == outcomeCommitted, last.Outcome == string(broker.JobCancelled):
		return last.Outcome, ""
	}
	return outcomeUnknown, unknownEnding
}
