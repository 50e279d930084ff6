package admin

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/activity"
	"parley/internal/model"
	"parley/internal/model/convert"
)

const (
	shownFailures    = 10
	searchedFailures = 200 // of a queue, which other plugins may have read too
	tracedFailures   = 100 // messages of a trace whose failures are looked up
)

// MessageFailures returns the last ten failed attempts at m whose output is still kept, oldest first. path is where m is.
func (a *Admin) MessageFailures(ctx context.Context, path string, m *broker.Message) ([]api.PluginFailure, error) {
	if err := mayRead(ctx, path); err != nil {
		return nil, err
	}
	return a.failuresAt(ctx, path, m)
}

// clockSkew is allowed between a host and Redis, to tell a message's failures from those of an earlier queue with the same name.
const clockSkew = time.Minute

// failuresAt also looks for a job's failures by its number, since a step that keeps its message is delivered with a uid that is not stored.
func (a *Admin) failuresAt(ctx context.Context, path string, m *broker.Message) ([]api.PluginFailure, error) {
	failures, err := a.findFailures(ctx, path, m.UID(path))
	if err != nil || len(failures) > 0 || m.JobUID == "" {
		return failures, err
	}
	failures, err = a.findFailures(ctx, path, activity.StepKey(m.MessageID, m.SequenceNumber))
	return slices.DeleteFunc(failures, func(f api.PluginFailure) bool { return f.Time.Time().Before(m.EnqueuedAt.Add(-clockSkew)) }), err
}

// JobFailures returns the failed attempts that explain a job's error, oldest first, if their output or stack trace is still kept. job must have
// its steps.
func (a *Admin) JobFailures(ctx context.Context, job *api.Job) ([]api.PluginFailure, error) {
	if err := mayRead(ctx, job.Queue); err != nil || job.Error == nil {
		return nil, err
	}
	failures, err := a.failuresOfMessage(ctx, job)
	// A workflow keeps one message for all steps, so failures before its last progress are dropped. Undo steps follow the failure that ends it.
	hasEnded := job.Status.Done() && !job.Stored.DeadLettered
	var since time.Time
	for _, step := range job.Steps {
		if hasEnded && step.Kind == "step" && step.Status == "failed" {
			since = time.Time{}
			break
		}
		isProgress := step.Kind == "step" || step.Kind == "undo" && !hasEnded
		if finished := step.FinishedTime.Time(); isProgress && finished.After(since) {
			since = finished
		}
	}
	return slices.DeleteFunc(failures, func(f api.PluginFailure) bool {
		repeatsError := f.Reason == model.ReasonWorkflowFailed
		return repeatsError || len(f.Output) == 0 && f.Stack == "" || f.Time.Time().Before(since)
	}), err
}

// failuresOfMessage also works once the job's message is gone, but then only back to its last resubmission.
func (a *Admin) failuresOfMessage(ctx context.Context, job *api.Job) ([]api.PluginFailure, error) {
	path := job.Queue
	if job.Stored.DeadLettered {
		path = convert.DeadLetterPath(job.Queue)
	}
	if job.Stored.DeadLettered || !job.Status.Done() {
		m, err := a.Client().Message(ctx, path, job.SequenceNumber)
		if err == nil {
			return a.failuresAt(ctx, path, m.Stored)
		} else if !errors.Is(err, broker.ErrUnknownMessage) {
			return nil, err
		}
	}
	failures, err := a.findFailures(ctx, path, activity.StepKey(job.ID, job.SequenceNumber))
	isOfEarlierQueue := func(f api.PluginFailure) bool { return f.Time.Time().Before(job.Stored.CreatedAt.Add(-clockSkew)) }
	return slices.DeleteFunc(failures, isOfEarlierQueue), err
}

// RecordFailure stores a failed attempt at the message with that UID for MessageFailures, and evicts the queue's oldest beyond capBytes.
// The HTTP API calls it for workers.
func (a *Admin) RecordFailure(ctx context.Context, uid string, f api.PluginFailure, capBytes int64) error {
	if err := mayManage(ctx, wholeNamespace); err != nil {
		return err
	}
	data, err := json.Marshal(f)
	if err == nil {
		entry := model.ActivityEntry{Keys: []string{uid, activity.StepKey(f.MessageID, f.SequenceNumber), activity.IDKey(f.MessageID)}, Data: data}
		_, err = a.broker.Activity().Append(ctx, activity.FailureLog(f.Queue), capBytes, []model.ActivityEntry{entry})
	}
	return err
}

func (a *Admin) findFailures(ctx context.Context, path, key string) (failures []api.PluginFailure, err error) {
	entries, err := a.broker.Activity().Find(ctx, activity.FailureLog(path), key)
	for _, e := range entries {
		var f api.PluginFailure
		if json.Unmarshal(e.Data, &f) == nil {
			failures = append(failures, f)
		}
	}
	slices.SortStableFunc(failures, byTime) // each host writes its own in batches
	return failures, err
}

func byTime(a, b api.PluginFailure) int { return a.Time.Time().Compare(b.Time.Time()) }

// recentFailures returns the newest failures of a plugin on these queues, and then the newest of each other cause, so that one flood hides no other.
func (a *Admin) recentFailures(ctx context.Context, plugin string, queues []string) ([]api.PluginFailure, error) {
	logs := convert.All(queues, func(queue *string) string { return activity.FailureLog(*queue) })
	failures := []api.PluginFailure{}
	for _, logName := range sortedSet(logs) {
		seen := 0
		err := a.broker.Activity().Scan(ctx, logName, "", func(e model.ActivityEntry) bool {
			var f api.PluginFailure
			if json.Unmarshal(e.Data, &f) == nil && f.Plugin == plugin {
				failures = append(failures, f)
			}
			seen++
			return seen < searchedFailures
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(failures, func(a, b api.PluginFailure) int { return byTime(b, a) })
	shown, latest := []api.PluginFailure{}, map[[3]string]int{}
	for i, f := range failures {
		at, isRepeat := latest[f.Cause()]
		if isRepeat {
			shown[at].Repeats++
		}
		if i >= shownFailures && (isRepeat || len(shown) == 2*shownFailures) {
			continue
		}
		if !isRepeat {
			latest[f.Cause()] = len(shown)
		}
		shown = append(shown, f)
	}
	return shown, nil
}

// addFailures gives the failed attempts of a trace their output.
func (a *Admin) addFailures(ctx context.Context, steps []api.TraceStep) error {
	type message struct{ queue, key string }
	found, queue := map[message][]api.PluginFailure{}, ""
	for i := range steps {
		s := &steps[i]
		if s.Queue != "" { // an attempt from a message's own history follows the message, and names no queue
			queue = s.Queue
		}
		if s.Step != model.StepAttempt || s.Text == "" {
			continue
		}
		m := message{queue, activity.StepKey(s.ID, s.Number)}
		if _, known := found[m]; !known && len(found) < tracedFailures {
			var err error
			if found[m], err = a.findFailures(ctx, m.queue, m.key); err != nil {
				return err
			}
		}
		s.Failure = failureOf(s, found[m])
	}
	return nil
}

// failureOf returns the failure with the step's attempt number that is nearest in time, because a queue that was created again repeats numbers.
func failureOf(s *api.TraceStep, failures []api.PluginFailure) (nearest *api.PluginFailure) {
	least := time.Minute
	for i := range failures {
		f := &failures[i]
		if apart := f.Time.Time().Sub(s.Time.Time()).Abs(); f.Attempt == s.Delivery && apart < least {
			nearest, least = f, apart
		}
	}
	return nearest
}
