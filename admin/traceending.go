package admin

import (
	"context"

	"parley/api"
	"parley/broker"
)

// This file says how the messages of a trace ended.

const (
	outcomeCommitted = "committed"
	outcomeGone      = "gone" // it has left its queue without a known commit: it was purged, has expired, or was moved
)

// lastAttempts returns the latest attempt at each message.
func (t *trace) lastAttempts() map[messageKey]*broker.Step {
	last := map[messageKey]*broker.Step{}
	for i := range t.steps {
		s := &t.steps[i]
		if key := (messageKey{s.Queue, s.MessageID}); s.Kind == broker.StepAttempt && (last[key] == nil || !s.At.Before(last[key].At)) {
			last[key] = s
		}
	}
	return last
}

// searchForResubmitted looks for the message of the id if it has neither committed nor been found. A resubmit has given it a number that no step has.
func (t *trace) searchForResubmitted(ctx context.Context) error {
	for key, last := range t.lastAttempts() {
		if _, isStored := t.stored[key]; isStored || key.id != t.id || last.Outcome == outcomeCommitted {
			continue
		}
		if err := ifUnreachable(t.searchQueue(ctx, key.queue)); err != nil {
			return err
		}
	}
	return nil
}

// addEndings gives an outcome to each message that is no longer stored.
func (t *trace) addEndings(ctx context.Context, rows []api.TraceStep) error {
	last, lookups := t.lastAttempts(), 0
	for i := range rows {
		row := &rows[i]
		step := last[messageKey{row.Queue, row.ID}]
		if row.Step != "message" || row.Status != "" || step == nil {
			continue
		}
		row.Outcome = endingOf(step)
		if lookups == tracedFailures {
			continue
		}
		lookups++
		// A workflow goes on after the attempts that are kept, and a job can be cancelled between two.
		job, err := t.client.Job(ctx, api.JobRef{Queue: row.Queue, ID: row.ID})
		if err == nil {
			row.Outcome, row.Text = string(job.Status), job.Stored.Error
		} else if ifUnreachable(err) != nil {
			return err
		}
	}
	return nil
}

func endingOf(last *broker.Step) string {
	switch {
	case last.Reason == broker.ReasonWorkflowFailed:
		return string(broker.JobFailed)
	case last.Outcome == outcomeCommitted, last.Outcome == string(broker.JobCancelled):
		return last.Outcome
	}
	return outcomeGone
}
