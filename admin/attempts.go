package admin

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/activity"
	"parley/internal/model"
)

// Bounds of a list of attempts.
const (
	listedAttempts    = 100
	searchedSteps     = 1000 // of each queue's trail, and of each log if they are grouped
	attemptSearchTime = 3 * time.Second
)

// RecentAttempts returns the newest attempts that failed, followed a failure, were slow or were sampled, in the queues that the principal may read.
func (a *Admin) RecentAttempts(ctx context.Context, req api.AttemptsRequest) (found api.RecentAttempts, err error) {
	if req.Only != "" && req.Only != api.AttemptsFailed && req.Only != api.AttemptsSlow {
		return found, broker.ErrInvalid.With("attempts can be %s or %s, got %.50q", api.AttemptsFailed, api.AttemptsSlow, req.Only)
	}
	queues, err := a.queuesOfAttempts(ctx, req.Queue)
	if err != nil {
		return found, err
	}
	search := attemptSearch{Admin: a, AttemptsRequest: req, deadline: time.Now().Add(attemptSearchTime)}
	for _, queue := range queues {
		if err := search.read(ctx, queue); err != nil {
			return found, err
		}
	}
	return search.RecentAttempts, nil
}

func (a *Admin) queuesOfAttempts(ctx context.Context, path string) ([]string, error) {
	if path != "" && !strings.Contains(path, "*") {
		if err := mayRead(ctx, path); err != nil {
			return nil, err
		}
		queue := broker.ParsePath(path).Entity
		_, err := a.broker.QueueSettings(ctx, queue)
		return []string{queue}, err
	}
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	queues, err := a.broker.QueueNames(ctx)
	return slices.DeleteFunc(slices.Clone(queues), func(queue string) bool { return !principal(ctx).InScope(queue) || !api.MatchesQueue(path, queue) }), err
}

// attemptSearch collects the newest matches of one queue after another.
type attemptSearch struct {
	*Admin
	api.AttemptsRequest
	api.RecentAttempts
	deadline time.Time
}

// attemptKey names an attempt in both the trail and the activity logs.
type attemptKey struct {
	messageID string
	number    int64
	attempt   int
}

func keyOfAttempt(ref *api.AttemptRef) attemptKey {
	return attemptKey{ref.MessageID, ref.SequenceNumber, ref.Attempt}
}

func (s *attemptSearch) read(ctx context.Context, queue string) error {
	logs := activity.AttemptLogs(queue)
	switch s.Only {
	case api.AttemptsFailed:
		logs = []string{activity.FailureLog(queue)}
	case api.AttemptsSlow:
		logs = []string{activity.SlowLog(queue)}
	}
	isRecorded := map[attemptKey]bool{}
	for _, logName := range logs {
		seen := 0
		err := s.broker.Activity().Scan(ctx, logName, "", func(e model.ActivityEntry) bool {
			var attempt api.RecentAttempt
			if json.Unmarshal(e.Data, &attempt) != nil || attempt.Slow && attempt.Reason != "" && isRecorded[keyOfAttempt(&attempt.AttemptRef)] {
				return true
			}
			isRecorded[keyOfAttempt(&attempt.AttemptRef)] = true
			seen++
			s.Incomplete = s.Incomplete || s.Grouped && seen == searchedSteps
			return s.offer(&attempt) && !(s.Grouped && seen == searchedSteps)
		})
		if err != nil {
			return err
		}
	}
	if s.Only == api.AttemptsSlow || s.Attribute != "" || time.Now().After(s.deadline) {
		return nil
	}
	// Only the trail has the failures that no handler has seen, such as a crash or an expired lock, those beyond a host's rate limit,
	// and the quick commits of retries.
	steps, err := s.broker.LatestSteps(ctx, queue, searchedSteps)
	for i := range steps {
		attempt := attemptOfStep(&steps[i])
		endsRetries := s.Only == "" && steps[i].Outcome == outcomeCommitted && attempt.Attempt > 1
		if (attempt.Reason != "" || endsRetries) && !isRecorded[keyOfAttempt(&attempt.AttemptRef)] {
			s.offer(&attempt)
		}
	}
	return err
}

func attemptOfStep(step *broker.Step) api.RecentAttempt {
	return api.RecentAttempt{
		Time: api.Time(step.At), Plugin: step.Plugin, Reason: step.Reason, Text: step.Text,
		AttemptRef:   api.AttemptRef{Queue: step.Queue, MessageID: step.MessageID, SequenceNumber: step.Number, Attempt: step.Attempt, TraceID: step.TraceID},
		AttemptTrace: api.AttemptTrace{MessageType: step.MessageType, WorkflowStep: step.WorkflowStep, Duration: step.Took.Seconds()},
	}
}

// offer adds an attempt if it matches and is among the newest, and reports whether older ones of its log are worth reading.
func (s *attemptSearch) offer(attempt *api.RecentAttempt) bool {
	at, _ := slices.BinarySearchFunc(s.Attempts, attempt, func(listed api.RecentAttempt, _ *api.RecentAttempt) int {
		return attempt.Time.Time().Compare(listed.Time.Time())
	})
	if at == listedAttempts || time.Now().After(s.deadline) {
		s.Incomplete = true
		return false
	}
	if s.MessageType != "" && s.MessageType != attempt.MessageType || !s.hasAttribute(&attempt.AttemptTrace) {
		return true
	}
	if listed := s.listedLike(attempt); listed >= at {
		attempt.Repeats = s.Attempts[listed].Repeats + 1
		s.Attempts = slices.Delete(s.Attempts, listed, listed+1)
	} else if listed >= 0 {
		s.Attempts[listed].Repeats++
		return true
	}
	s.Incomplete = s.Incomplete || len(s.Attempts) == listedAttempts
	s.Attempts = slices.Insert(s.Attempts[:min(len(s.Attempts), listedAttempts-1)], at, *attempt)
	return true
}

// listedLike returns the place of the attempt that stands for the group of this one, or -1.
func (s *attemptSearch) listedLike(attempt *api.RecentAttempt) int {
	isGroupable := func(a *api.RecentAttempt) bool { return a.Reason != "" || a.Attempt > 1 && !a.Slow }
	if !s.Grouped || !isGroupable(attempt) {
		return -1
	}
	pattern := model.ErrorPattern(attempt.Text)
	return slices.IndexFunc(s.Attempts, func(listed api.RecentAttempt) bool {
		return listed.Queue == attempt.Queue && listed.Reason == attempt.Reason && isGroupable(&listed) && model.ErrorPattern(listed.Text) == pattern
	})
}

func (s *attemptSearch) hasAttribute(t *api.AttemptTrace) bool {
	name, wanted, needsValue := strings.Cut(s.Attribute, "=")
	name, wanted = strings.TrimSpace(name), strings.TrimSpace(wanted)
	has := func(attributes map[string]string) bool {
		value, isSet := attributes[name]
		isQuoted := wanted == `"`+value+`"` || wanted == "'"+value+"'" // as in the search of jobs
		return isSet && (!needsValue || value == wanted || isQuoted)
	}
	return s.Attribute == "" || has(t.Attributes) || slices.ContainsFunc(t.Spans, func(span api.AttemptSpan) bool { return has(span.Attributes) })
}
