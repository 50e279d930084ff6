package server

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"parley/internal/config/hostsettings"
	"parley/internal/diagnose/stranded"
	"parley/internal/model"
)

// searchTime bounds the search for unanswered requests and stalled work in one measure.
const searchTime = 250 * time.Millisecond

// measure adds to the broker's measures what only a comparison of several records shows.
func (s *Server) measure(ctx context.Context) (model.Measures, error) {
	m, err := s.broker.Measure(ctx)
	if err != nil && len(m.Queues) == 0 {
		return m, err
	}
	var withdrawn map[string][]model.HeldVersion
	var jobsErr error
	if slices.ContainsFunc(m.Queues, func(q model.QueueMeasures) bool { return q.Jobs.On() }) {
		withdrawn, jobsErr = stranded.Jobs(ctx, s.broker)
	}
	stored, settingsErr := s.broker.HostSettings(ctx)
	reports := hostsettings.Decode(stored)
	m.HostDifferences = len(hostsettings.Differences(reports))
	withTemplates := slices.DeleteFunc(slices.Clone(reports), func(h hostsettings.Report) bool { return len(h.Templates) == 0 })
	m.Hosts = max(m.Hosts, len(withTemplates)) // such a host runs plugins, even while it has loaded none
	for i := range m.Queues {
		s.addIdleConsumer(&m.Queues[i], reports)
		for _, v := range withdrawn[m.Queues[i].Name] {
			m.Queues[i].WithdrawnJobs += v.Jobs
		}
	}
	return m, errors.Join(err, jobsErr, settingsErr, s.searchQueues(ctx, m.Queues, time.Now().Add(searchTime)))
}

// addIdleConsumer counts a host that would load a plugin as a reader of its queue, so that no alert says that nobody receives from it.
func (s *Server) addIdleConsumer(q *model.QueueMeasures, hosts []hostsettings.Report) {
	needsOne := len(q.Monitors) == 0 && (q.Counts.Ready > 0 || !q.ExpiredAt.IsZero())
	if !needsOne || !s.broker.TemplatePlugins().Has(q.Name) {
		return
	}
	templates := hostsettings.TemplatesFor(hosts, q.Name)
	if len(templates) == 0 {
		return
	}
	q.Monitors = []model.MonitorReport{{Queue: q.Name, Plugin: q.Name, MaxReaders: templates[0].MaxReaders}}
	if q.Counts.Ready > 0 && q.Status.CanReceive() {
		q.Readers = max(q.Readers, 1)
	}
}

// searchQueues leaves nil what it could not find out. Its order is random, so that the same queues are not left out each time.
func (s *Server) searchQueues(ctx context.Context, queues []model.QueueMeasures, deadline time.Time) error {
	var requestsErr, stallErr, rareErr error
	for _, i := range rand.Perm(len(queues)) {
		q := &queues[i]
		if !stranded.MayStall(&q.QueueInfo) {
			q.IsStalled = new(false)
		} else if stallErr == nil && time.Now().Before(deadline) {
			postponed, postponedErr := stranded.Postponed(ctx, s.broker, &q.QueueInfo)
			attempt, attemptErr := stranded.LongAttempt(ctx, s.broker, &q.QueueInfo, q.Monitors)
			if stallErr = errors.Join(postponedErr, attemptErr); stallErr == nil {
				q.IsStalled = new(postponed != nil || attempt != nil)
			}
		}
		if len(q.Skipping) == 0 && !stranded.MayHaveLoneFailure(&q.QueueInfo) || rareErr == nil && time.Now().Before(deadline) {
			rareErr = cmp.Or(rareErr, s.searchRareWork(ctx, q))
		}
		if requestsErr == nil {
			var found stranded.Requests
			found, requestsErr = s.requests.Find(ctx, s.broker, &q.QueueInfo, deadline)
			if !found.IsPartial || len(found.Initiators) > 0 {
				q.UnansweredRequests = new(int64(len(found.Initiators)))
			}
		}
	}
	return errors.Join(requestsErr, stallErr, rareErr)
}

func (s *Server) searchRareWork(ctx context.Context, q *model.QueueMeasures) error {
	blocked, blockedErr := stranded.FindBlockedSchedule(ctx, s.broker, &q.QueueInfo)
	failed, failedErr := stranded.FindLoneFailure(ctx, s.broker, &q.QueueInfo)
	if err := errors.Join(blockedErr, failedErr); err != nil {
		return err
	}
	q.HasBlockedSchedule, q.HasLoneFailure = new(blocked != nil), new(failed != nil)
	return nil
}
