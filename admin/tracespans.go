package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/activity"
	"parley/internal/model"
	"parley/internal/text/english"
)

// findAttempts returns the recorded attempts of a queue that have a key.
func (a *Admin) findAttempts(ctx context.Context, queue, key string) (attempts []api.RecentAttempt, err error) {
	for _, logName := range activity.AttemptLogs(queue) {
		entries, err := a.broker.Activity().Find(ctx, logName, key)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			var attempt api.RecentAttempt
			if json.Unmarshal(e.Data, &attempt) == nil {
				attempts = append(attempts, attempt)
			}
		}
	}
	return attempts, nil
}

// addRecorded adds steps for the attempts of the id that only a host's activity logs have: slow ones that were not sampled, and all under dev.
func (t *trace) addRecorded(ctx context.Context, req *api.TraceRequest) error {
	queues, keys := []string{broker.ParsePath(req.Queue).Entity}, []string{activity.IDKey(t.id)}
	if req.SequenceNumber != 0 { // the id's key has only the latest few
		keys = append(keys, activity.StepKey(t.id, req.SequenceNumber))
	}
	if req.Queue == "" {
		var err error
		if queues, err = t.broker.QueueNames(ctx); err != nil {
			return err
		}
	}
	for _, queue := range queues {
		for i := 0; i < len(keys) && t.visible(queue); i++ {
			attempts, err := t.findAttempts(ctx, queue, keys[i])
			if err != nil {
				return err
			}
			for k := range attempts {
				t.addUnlessKnown(&attempts[k])
			}
		}
	}
	return nil
}

func (t *trace) addUnlessKnown(a *api.RecentAttempt) {
	isBatched := a.MessageID != t.id && a.TraceID != t.id // the record names only the first message of its batch
	if isBatched {
		a.MessageID, a.SequenceNumber = t.id, 0
	}
	isSame := func(s broker.Step) bool {
		return s.Kind == model.StepAttempt && s.Queue == a.Queue && s.MessageID == a.MessageID && s.Attempt == a.Attempt && (isBatched || s.Number == a.SequenceNumber)
	}
	if slices.ContainsFunc(t.steps, isSame) {
		return
	}
	step := broker.Step{
		Kind: model.StepAttempt, At: a.Time.Time(), Queue: a.Queue, MessageID: a.MessageID, Number: a.SequenceNumber, Attempt: a.Attempt, Outcome: outcomeCommitted,
		Reason: a.Reason, Text: a.Text, Plugin: a.Plugin, Took: fromSeconds(a.Duration), TraceID: a.TraceID, WorkflowStep: a.WorkflowStep,
		MessageType: a.MessageType, Waited: fromSeconds(a.Wait), Loading: fromSeconds(a.Loading), SinceLoad: fromSeconds(a.SinceLoad),
	}
	if a.Reason != "" { // it was recorded before the broker decided between a retry and a dead letter
		step.Outcome = "failed"
	}
	t.add(&step)
}

func fromSeconds(seconds float64) time.Duration { return time.Duration(seconds * float64(time.Second)) }

// withSpans puts the spans of each attempt below its row.
func (a *Admin) withSpans(ctx context.Context, rows []api.TraceStep) (all []api.TraceStep, err error) {
	type message struct{ queue, key string }
	found, queue := map[message][]api.RecentAttempt{}, ""
	for _, row := range rows {
		queue = cmp.Or(row.Queue, queue) // as in addFailures
		all = append(all, row)
		if row.Step != model.StepAttempt {
			continue
		}
		m := message{queue, activity.StepKey(row.ID, row.Number)}
		if row.Number == 0 { // see addUnlessKnown
			m.key = activity.IDKey(row.ID)
		}
		if _, known := found[m]; !known && len(found) < tracedFailures {
			if found[m], err = a.findAttempts(ctx, m.queue, m.key); err != nil {
				return nil, err
			}
		}
		isIt := func(attempt api.RecentAttempt) bool { // a queue that was created again repeats numbers
			isOfStep := strings.HasPrefix(row.Summary, strings.TrimSuffix(attempt.WorkflowStep, " …")) // steps can share a number, and a long name is cut
			return isOfStep && attempt.Attempt == row.Delivery && attempt.Time.Time().Sub(row.Time.Time()).Abs() < time.Minute
		}
		if i := slices.IndexFunc(found[m], isIt); i >= 0 {
			all = append(all, spanRows(&all[len(all)-1], &found[m][i])...)
		}
	}
	return all, nil
}

// spanRows completes the row of an attempt, and returns those of its spans.
func spanRows(row *api.TraceStep, attempt *api.RecentAttempt) (rows []api.TraceStep) {
	start := attempt.Time.Time().Add(-fromSeconds(attempt.Duration))
	if len(attempt.Attributes) > 0 {
		row.Attributes = &attempt.Attributes
	}
	row.Wait = cmp.Or(row.Wait, attempt.Wait)
	if attempt.Duration > 0 {
		row.Duration = max(row.Duration, row.Time.Time().Sub(start))
	}
	below := func(depth int, kind, summary string) api.TraceStep {
		return api.TraceStep{Depth: row.Depth + 1 + depth, Step: kind, Summary: summary, Queue: attempt.Queue, ID: row.ID, Number: row.Number, TraceID: row.TraceID}
	}
	for i := range attempt.Spans {
		span := &attempt.Spans[i]
		own := below(span.Depth, span.Kind, span.Name)
		own.Time, own.Duration = api.Time(start.Add(fromSeconds(span.Offset+span.Duration))), fromSeconds(span.Duration)
		own.Span, own.Text = span, span.Error
		rows = append(rows, own)
	}
	if attempt.OmittedSpans > 0 {
		rows = append(rows, below(0, "span", "and "+english.Plural(attempt.OmittedSpans, "shorter span")))
	}
	if attempt.Dropped > 0 {
		rows = append(rows, below(0, "span", "dropped: "+english.Plural(attempt.Dropped, "item")+" of the handler's telemetry; the host's log says why"))
	}
	return rows
}
