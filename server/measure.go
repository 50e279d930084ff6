package server

import (
	"context"
	"errors"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/hostsettings"
	"parley/internal/stranded"
)

// searchTime bounds the search for unanswered requests and stalled work in one measure.
const searchTime = 250 * time.Millisecond

// measure adds to the broker's measures what only a comparison of several records shows.
func (s *Server) measure(ctx context.Context) (broker.Measures, error) {
	m, err := s.broker.Measure(ctx)
	if err != nil && len(m.Queues) == 0 {
		return m, err
	}
	var withdrawn map[string][]broker.HeldVersion
	var jobsErr, requestsErr, stallErr error
	if slices.ContainsFunc(m.Queues, func(q broker.QueueMeasures) bool { return q.Jobs.On() }) {
		withdrawn, jobsErr = stranded.Jobs(ctx, s.broker)
	}
	stored, settingsErr := s.broker.HostSettings(ctx)
	m.HostDifferences = len(hostsettings.Differences(hostsettings.Decode(stored)))
	deadline := time.Now().Add(searchTime)
	for i := range m.Queues {
		q := &m.Queues[i]
		for _, v := range withdrawn[q.Name] {
			q.WithdrawnJobs += v.Jobs
		}
		if stallErr == nil && stranded.MayStall(&q.QueueInfo) && time.Now().Before(deadline) {
			postponed, postponedErr := stranded.Postponed(ctx, s.broker, &q.QueueInfo)
			attempt, attemptErr := stranded.LongAttempt(ctx, s.broker, &q.QueueInfo)
			q.IsStalled, stallErr = postponed != nil || attempt != nil, errors.Join(postponedErr, attemptErr)
		}
		if requestsErr == nil {
			var found stranded.Requests
			found, requestsErr = s.requests.Find(ctx, s.broker, &q.QueueInfo, deadline)
			q.UnansweredRequests = int64(len(found.Initiators))
		}
	}
	return m, errors.Join(err, jobsErr, settingsErr, requestsErr, stallErr)
}
