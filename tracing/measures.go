package tracing

import (
	"cmp"
	"context"
	"errors"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"parley/broker"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
)

// queueGauges are the per-queue gauges, which any host can report.
type queueGauges struct {
	messages, conversations, off, queueReaders, transmission, blocked, fenced, timers, dead, jobs metric.Int64ObservableGauge
	arrivals, deadAdded, deadReasons, jobsEvicted, expired, unsentRuns, unrouted                  metric.Int64ObservableCounter
	heldBack, withdrawn, unanswered, full, stalled, paused, losing                                metric.Int64ObservableGauge
	plugins, scheduleBlocked, lastFailed                                                          metric.Int64ObservableGauge
	age, deadAge, rateLimit, drainTime                                                            metric.Float64ObservableGauge
}

func makeQueueGauges(k *maker) queueGauges {
	return queueGauges{
		messages:        k.gauge(metricNames.QueueMessages, "Messages by state"),
		age:             k.seconds(metricNames.QueueAge, "Longest current wait of a message for a worker, without backoffs; 0 if none waits"),
		arrivals:        k.counter(metricNames.QueueArrivals, "Total messages enqueued, including resubmitted ones"),
		conversations:   k.gauge(metricNames.QueueConversations, "Conversation endpoints, open and ended; open ones that only grow are never ended"),
		off:             k.gauge(metricNames.QueueOff, "1 while the queue is off"),
		queueReaders:    k.gauge(metricNames.QueueReaders, "Slots of the readers of all hosts"),
		transmission:    k.gauge(metricNames.QueueTransmission, "Messages in the transmission queue, by the reason that blocks the first"),
		blocked:         k.gauge(metricNames.QueueBlocked, "Maintenance tasks that cannot make progress; parley queue show has the reasons"),
		fenced:          k.gauge(metricNames.QueueFenced, "1 while the queue waits for a database after Redis has restarted or failed over"),
		heldBack:        k.gauge(metricNames.QueueHeldBack, "1 while messages wait for a limit, with the setting that lifts it"),
		withdrawn:       k.gauge(metricNames.WithdrawnJobs, "Unfinished workflows on a version that was aborted or rolled back"),
		unanswered:      k.gauge(metricNames.Unanswered, "Requests that their service has consumed, and that have had no reply for a minute; at most 20"),
		stalled:         k.gauge(metricNames.QueueStalled, "1 while a message is postponed again and again, or an attempt shows no progress; absent on an idle queue"),
		paused:          k.gauge(metricNames.QueuePaused, "1 while an operator has stopped its receives; otherwise absent"),
		expired:         k.counter(metricNames.QueueExpired, "Messages that were dropped at their time to live; absent until it has a default one or has dropped any"),
		losing:          k.gauge(metricNames.QueueLosing, "1 while its messages expire and nothing receives from it; absent like the count of expired messages"),
		full:            k.gauge(metricNames.QueueFull, "1 while max_size leaves no room for an average message; absent without one"),
		timers:          k.gauge(metricNames.QueueTimers, "Timers, schedules and scheduled messages that wait for their time, and those that are late"),
		unsentRuns:      k.counter(metricNames.UnsentRuns, "Runs of its schedules that were skipped or missed; absent without schedules"),
		unrouted:        k.counter(metricNames.Unrouted, "Messages of a topic that no subscription selected"),
		jobs:            k.gauge(metricNames.QueueJobs, "Jobs by status; finished ones while they are kept"),
		jobsEvicted:     k.counter(metricNames.JobsEvicted, "Finished jobs that were deleted before their retention, by the setting that caused it"),
		rateLimit:       k.fraction(metricNames.QueueRateLimit, "Deliveries per second that the rate limit allows; absent without one"),
		drainTime:       k.seconds(metricNames.RateLimitBacklog, "Time that the ready messages need at the rate limit; absent without one"),
		plugins:         k.gauge(metricNames.TemplatePlugins, "Plugins of a template, by the state of their queues"),
		scheduleBlocked: k.gauge(metricNames.ScheduleBlocked, "1 while a schedule skips run after run behind an unfinished one; absent without schedules"),
		lastFailed:      k.gauge(metricNames.LastJobFailed, "1 while the latest workflow of a quiet job queue has failed"),
		dead:            k.gauge(metricNames.DeadLetters, "Dead letters by reason"),
		deadAge:         k.seconds(metricNames.DeadAge, "Age of the oldest dead letter, 0 without one"),
		deadAdded:       k.counter(metricNames.DeadAdded, "Messages that ever became dead letters"),
		deadReasons:     k.counter(metricNames.DeadReasons, "Messages that ever became dead letters, by reason"),
	}
}

// storeGauges are those of the namespace and of the servers that keep it.
type storeGauges struct {
	up, masterUp, hosts, memory, memoryLimit metric.Int64ObservableGauge
	databaseUp, receipts, stuckRows, rewound metric.Int64ObservableGauge
	fenceIsLate, differences                 metric.Int64ObservableGauge
	outboxLag                                metric.Float64ObservableGauge
}

func makeStoreGauges(k *maker) storeGauges {
	return storeGauges{
		up:          k.gauge(metricNames.RedisUp, "1 while Redis answers this host and accepts writes"),
		masterUp:    k.gauge(metricNames.RedisMasterUp, "1 while a master of the Cluster answers this host and accepts writes"),
		hosts:       k.gauge(metricNames.Hosts, "Hosts that run plugins in the namespace"),
		differences: k.gauge(metricNames.HostDifferences, "Settings in which the config files of the hosts differ"),
		memory:      k.bytes(metricNames.RedisMemory, "Memory that the server uses"),
		memoryLimit: k.bytes(metricNames.RedisLimit, "Memory that the server may use (maxmemory); none without a limit"),
		databaseUp:  k.gauge(metricNames.DatabaseUp, "1 while the sweep of the database's receipts works"),
		receipts:    k.gauge(metricNames.PendingReceipts, "Committed transactions whose effects the last sweep could not apply"),
		outboxLag:   k.seconds(metricNames.OutboxLag, "Age of the oldest unsent outbox row, 0 without one"),
		rewound:     k.gauge(metricNames.RewoundQueues, "Queues for which Redis was found, in the last day, to have lost more than the horizon"),
		fenceIsLate: k.gauge(metricNames.FenceIsLate, "1 if the database's recovery fence rises only when a host reconnects, because scripts cannot call INFO"),
		stuckRows:   k.gauge(metricNames.OutboxStuck, "Outbox rows that the broker rejected"),
	}
}

// states names the counters of a queue for the attribute parley.state.
func states(c *broker.Counts) map[string]int64 {
	return map[string]int64{
		"ready": c.Ready, "locked": c.Locked, "deferred": c.Deferred, "scheduled": c.Scheduled, "retrying": c.Retrying,
		"dead_letter": c.DeadLetter, "transmission": c.Transmission, "transfer_dead_letter": c.TransferDeadLetter, "retained": c.Retained,
	}
}

// evictedForMemory is the cause of evictions that raises an alert, so its series starts at 0.
const evictedForMemory = "maxmemory"

// notTried is the status label for transmissions whose target has not been tried yet.
const notTried = "not_tried"

func (g *queueGauges) readQueue(q *model.QueueMeasures, limit *reasonLimit, s *subject) {
	isPaused := !q.Status.CanReceive() && !bottleneck.IsPoisoned(&q.QueueInfo)
	s.anyOf(g.off, !q.Status.CanReceive() && !(isPaused && s.isInGroup()))
	if s.isInGroup() {
		q, isPaused = g.readMember(q, isPaused, s), false
	}
	for state, n := range states(&q.Counts) {
		s.sum(g.messages, n, attr.State.String(state))
	}
	for status, n := range q.JobCounts {
		s.sum(g.jobs, n, attr.State.String(string(status)))
	}
	for cause, n := range q.FinishedJobs.EvictedEarly {
		s.count(g.jobsEvicted, n, attr.Reason.String(cause))
	}
	if _, hasEvicted := q.FinishedJobs.EvictedEarly[evictedForMemory]; q.JobCounts != nil && !hasEvicted {
		s.count(g.jobsEvicted, 0, attr.Reason.String(evictedForMemory))
	}
	for reason, n := range q.UnsentRuns {
		s.count(g.unsentRuns, n, attr.Reason.String(reason))
	}
	if q.JobCounts != nil {
		s.sum(g.withdrawn, q.WithdrawnJobs)
	}
	if q.UnansweredRequests != nil {
		s.sum(g.unanswered, *q.UnansweredRequests)
	}
	if q.IsStalled != nil && (*q.IsStalled || q.Counts.Locked+q.Counts.Retrying > 0) {
		s.anyOf(g.stalled, *q.IsStalled)
	}
	if q.DefaultTTL > 0 || q.Expired > 0 {
		s.count(g.expired, q.Expired)
		s.anyOf(g.losing, bottleneck.IsLosing(&q.QueueInfo, q.Monitors, q.IsPolled))
	}
	if q.Topic != nil {
		s.count(g.unrouted, q.Unrouted)
	}
	if isPaused {
		s.anyOf(g.paused, true)
	}
	if q.MaxSize > 0 {
		s.anyOf(g.full, bottleneck.IsFull(&q.QueueInfo))
	}
	if rate := q.RateLimit.Rate; rate.Per > 0 {
		s.worst(g.rateLimit, float64(rate.Count)/rate.Per.Seconds())
		s.worst(g.drainTime, float64(q.Counts.Ready)*rate.Per.Seconds()/float64(rate.Count))
	}
	if q.HasBlockedSchedule != nil && q.UnsentRuns != nil {
		s.anyOf(g.scheduleBlocked, *q.HasBlockedSchedule)
	}
	if q.HasLoneFailure != nil && q.JobCounts != nil {
		s.anyOf(g.lastFailed, *q.HasLoneFailure)
	}
	s.worst(g.age, q.LongestWait().Seconds())
	s.count(g.arrivals, q.Arrived)
	s.sum(g.conversations, q.Open, attr.State.String("open"))
	s.sum(g.conversations, q.Ended, attr.State.String("ended"))
	s.sum(g.queueReaders, int64(q.Readers))
	s.sum(g.timers, q.Armed-q.Late, attr.State.String("armed"))
	s.sum(g.timers, q.Late, attr.State.String("late"))
	s.sum(g.blocked, int64(len(q.Blocked)))
	s.anyOf(g.fenced, q.IsFenced())
	if held := bottleneck.Find(&q.QueueInfo, q.Monitors, q.IsPolled); held != nil {
		labels := []attribute.KeyValue{attr.Reason.String(held.Limit), attr.Setting.String(held.Setting)}
		if held.Target != "" {
			labels = append(labels, attr.Target.String(label(s.totals.queue(held.Target))))
		}
		s.anyOf(g.heldBack, true, labels...)
	}
	waiting := map[string]int64{}
	for _, t := range q.Transmit {
		waiting[limit.label(s.queue, cmp.Or(t.Status, notTried))] += t.Waiting
	}
	for why, n := range waiting {
		s.sum(g.transmission, n, attr.Reason.String(why))
	}
	g.readDead(q, limit, s)
}

// readMember observes the state of a group's queue, and returns the queue as the group's other series count it. Alerts and autoscalers skip a
// stopped queue, but must not skip its group. So its messages get a state of their own, and it adds no wait, no late timer, no blocked task and no flag.
func (g *queueGauges) readMember(q *model.QueueMeasures, isPaused bool, s *subject) *model.QueueMeasures {
	s.member.created = q.Created.UnixMilli()
	isActive := q.Status.CanReceive()
	s.sum(g.plugins, oneIf(isActive), attr.State.String("active"))
	s.sum(g.plugins, oneIf(isPaused), attr.State.String("paused"))
	s.sum(g.plugins, oneIf(!isActive && !isPaused), attr.State.String("off"))
	s.sum(g.messages, oneIf(!isActive)*q.Counts.Ready, attr.State.String("stopped"))
	if isActive {
		return q
	}
	stopped := *q
	stopped.Counts.Ready, stopped.WaitingSince, stopped.Late, stopped.Blocked = 0, time.Time{}, 0, nil
	s.isStopped = true
	return &stopped
}

func (g *queueGauges) readDead(q *model.QueueMeasures, limit *reasonLimit, s *subject) {
	now, ever, all := map[string]int64{}, map[string]int64{}, int64(0)
	for _, r := range q.DeadReasons {
		reason := limit.label(s.queue, r.Reason)
		now[reason] += r.Now
		ever[reason] += r.Ever
		all += r.Ever
	}
	for reason, n := range ever {
		s.sum(g.dead, now[reason], attr.Reason.String(reason))
		s.count(g.deadReasons, n, attr.Reason.String(reason))
	}
	s.count(g.deadAdded, all)
	s.worst(g.deadAge, since(q.OldestDead, q.At))
}

// since returns to minus from in seconds, or 0 if from is zero.
func since(from, to time.Time) float64 {
	if from.IsZero() {
		return 0
	}
	return max(0, to.Sub(from).Seconds())
}

func (g *storeGauges) readStore(m *reading, o metric.Observer) {
	allUp := m.up
	for addr, up := range m.Masters {
		o.ObserveInt64(g.masterUp, oneIf(up), metric.WithAttributes(attr.Server.String(label(addr))))
		allUp = allUp && up
	}
	o.ObserveInt64(g.up, oneIf(allUp))
	if !m.partial || m.Hosts > 0 { // otherwise 0 may mean unknown
		o.ObserveInt64(g.hosts, int64(m.Hosts))
		o.ObserveInt64(g.differences, int64(m.HostDifferences))
	}
	for _, d := range m.Databases {
		set := metric.WithAttributes(attr.Database.String(label(d.Name)))
		o.ObserveInt64(g.databaseUp, oneIf(d.Error == ""), set)
		o.ObserveInt64(g.receipts, d.PendingReceipts, set)
		o.ObserveFloat64(g.outboxLag, d.OutboxLag.Seconds(), set)
		o.ObserveInt64(g.stuckRows, d.StuckRows, set)
		o.ObserveInt64(g.rewound, d.RewoundQueues, set)
		o.ObserveInt64(g.fenceIsLate, oneIf(d.FenceIsLate), set)
	}
	for _, s := range m.Servers {
		set := metric.WithAttributes(attr.Server.String(label(s.Addr)))
		o.ObserveInt64(g.memory, s.Used, set)
		if s.Limit > 0 {
			o.ObserveInt64(g.memoryLimit, s.Limit, set)
		}
	}
}

// reading is the result of one call of Options.Measure and Options.Check.
type reading struct {
	model.Measures
	partial bool // Measure returned an error
	up      bool
}

// Timeouts of Options.Measure and Options.Check. Together they stay below Prometheus's default scrape timeout of 10 s.
const (
	measureLimit = 3 * time.Second
	checkLimit   = 2 * time.Second
)

// freshFor returns how long to cache measures that took took to read, given that each of hosts reads its own. With thousands of queues they are read
// less often, so that all hosts together use at most 5% of Redis's time. The limit is a minute, beyond which they would be useless.
func freshFor(took time.Duration, hosts int) time.Duration {
	return min(max(5*time.Second, 20*took*time.Duration(max(hosts, 1))), time.Minute)
}

// measure returns the broker's measures, refreshing them when stale. After an error it returns the part that could be read.
func (g *gauges) measure(ctx context.Context) reading {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := time.Now()
	if now.Before(g.stale) {
		return g.known
	}
	limited, cancel := context.WithTimeout(ctx, measureLimit)
	defer cancel()
	known, err := g.t.opt.Measure(limited)
	if err != nil && errors.Is(ctx.Err(), context.Canceled) { // that says nothing of Redis, and the last export of a shutdown follows at once
		return g.known
	}
	g.stale = now.Add(freshFor(time.Since(now), known.Hosts))
	unanswered := errors.Is(err, broker.ErrUnreachable) || errors.Is(err, context.DeadlineExceeded)
	g.known = reading{Measures: known, partial: err != nil, up: !(unanswered && len(known.Queues) == 0) && g.check(ctx)}
	for name := range g.m.namesOf(known.Queues) { // a worker may receive from any queue, and a rate query would miss the first increment
		g.m.leaseLost(name, 0)
	}
	if err != nil {
		g.t.trouble.say("the counts of the queues could not be read", err)
		g.stale = now.Add(freshFor(0, 0))
	} else {
		g.m.forgetDeletedQueues(known.Queues)
	}
	return g.known
}

// lastReading returns what measure has last returned.
func (g *gauges) lastReading() reading {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.known
}

// check reports whether Redis passes Options.Check.
func (g *gauges) check(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()
	return g.t.opt.Check == nil || g.t.opt.Check(ctx) == nil
}
