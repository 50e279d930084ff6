package convert

import (
	"fmt"
	"strconv"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

func newBlockedTasks(q *broker.QueueInfo) []api.BlockedTask {
	var tasks []api.BlockedTask
	for _, t := range q.Blocked {
		tasks = append(tasks, api.BlockedTask{Task: t.Task, Reason: t.Reason, Since: api.Time(t.Since)})
	}
	return tasks
}

// Queue converts q. It leaves QueueState nil; see QueueState.
func Queue(q *broker.QueueInfo) api.Queue {
	j := api.Queue{
		Info: q,
		Name: q.Name, Status: string(q.Status), Counts: api.Counts(q.Counts), Retention: q.Retention, Archive: q.Archive,
		Poison:       api.PoisonHandling{Status: broker.OnOff(q.Poison.On), Rollbacks: q.Poison.Rollbacks, Scope: q.Poison.Scope},
		MaxDelivery:  q.MaxDelivery,
		Retry:        api.RetryPolicy{Initial: q.Retry.Initial.String(), Max: q.Retry.Max.String(), Multiplier: q.Retry.Multiplier, Jitter: q.Retry.Jitter},
		LockDuration: q.LockDuration.String(), MaxMessageSize: q.MaxMessageSize, MaxSize: q.MaxSize, DefaultTTL: q.DefaultTTL.String(),
		DeadLetterTTL: q.DeadLetterTTL, OnDeadLetter: q.AfterDeadLetter(), AutoEnd: q.AutoEnd, Durable: q.Durable, SkipReplicas: q.SkipReplicas,
		PriorityAging: q.PriorityAging.String(), KeepDead: q.KeepDead.String(),
		ExpireSessions: q.ExpireSessions, Validate: q.ValidateMessages,
		Session: q.RequiresSession, Duplicates: q.DetectDuplicates, Window: q.DuplicateWindow.String(), ForwardTo: q.ForwardTo, ForwardDeadTo: q.ForwardDeadTo,
		Acting: FirstFailureLimit(&q.QueueSettings), Services: append([]string{}, q.Services...), Readers: q.Readers, Bytes: q.Bytes,
		EntriesLost: q.EntriesLost, Open: q.Open, Ended: q.Ended, ParkedGroups: q.Parked,
		ArchiveIn: q.ArchiveDatabase, Jobs: newJobSettings(q.Jobs), Blocked: newBlockedTasks(q), MaxStateSize: q.MaxStateSize,
	}
	if q.ArchiveRetention > 0 {
		j.KeepArchive = q.ArchiveRetention.String()
	}
	if q.Subscription != nil {
		j.Rules = All(q.Subscription.Rules, func(r *broker.Rule) api.Rule { return Rule(*r) })
	}
	j.Parked = All(q.ParkedFirst, func(g *broker.ParkedGroup) api.ParkedGroup { return api.ParkedGroup(*g) })
	for _, r := range q.DeadReasons {
		j.Reasons = append(j.Reasons, api.ReasonCount(r))
	}
	if q.ExpectedDuration > 0 {
		j.ExpectedDuration = q.ExpectedDuration.String()
	}
	if q.WaitOnFullTarget {
		j.OnFullTarget = "wait"
	}
	setFlowControl(&j, q)
	j.Transmission = All(q.Transmit, func(t *broker.TransmitInfo) api.TransmissionTarget {
		return api.TransmissionTarget{Target: t.Target, Waiting: t.Waiting, Status: t.Status, NextTry: api.Time(t.NextTry)}
	})
	return j
}

// FirstFailureLimit returns the limit that acts first. On a tie dead-lettering wins, because it keeps the queue running.
func FirstFailureLimit(q *broker.QueueSettings) api.FailureLimit {
	if q.Poison.On && q.Poison.Rollbacks < q.MaxDelivery {
		return api.FailureLimit{Rule: "poison_message_handling", At: q.Poison.Rollbacks}
	}
	return api.FailureLimit{Rule: "max_delivery_count", At: q.MaxDelivery}
}

// QueueState builds the state of q. serving lists the hosts for each path. It leaves the health empty.
func QueueState(q *broker.QueueInfo, serving map[string][]string) *api.QueueState {
	s := api.QueueState{
		Oldest: api.Time(q.Oldest), Hosts: append([]string{}, serving[q.Name]...), DeadBy: append([]string{}, serving[broker.FormatDeadLetterPath(q.Name)]...),
		HeldBy: All(q.Holders, newHolder), WaitingSince: api.Time(q.WaitingSince), Expired: q.Expired,
	}
	if d := q.Disabled; d != nil {
		s.Disabled = &api.Disabled{Since: api.Time(d.Since), Reason: d.Reason, Client: d.Client, Failures: d.Failures}
		if d.Reason == model.DisabledByPoison {
			s.Disabled.SequenceNumber, s.Disabled.MessageID, s.Disabled.LastError = &d.SequenceNumber, &d.MessageID, &d.LastError
		}
	}
	return &s
}

func setFlowControl(j *api.Queue, q *broker.QueueInfo) {
	j.Compression, j.FairKeys = q.Compression, q.FairKeys
	if !q.NextToken.IsZero() {
		j.NextToken = new(api.Time(q.NextToken))
	}
	if l := q.RateLimit; l != (broker.RateLimit{}) {
		j.RateLimit = &api.RateLimit{Rate: l.Rate.String(), Burst: l.Burst}
	}
	if f := q.Fairness; f.Key != "" {
		j.Fairness = &api.Fairness{Key: f.Key, MaxConcurrency: f.MaxConcurrency, Rate: f.Rate.String(), Burst: f.Burst}
	}
	for _, k := range q.LargestKeys {
		j.LargestKeys = append(j.LargestKeys, api.KeyBacklog(k))
	}
}

// Topic converts q, which must be a topic.
func Topic(q *broker.QueueInfo, subscriptions []string) api.Topic {
	return api.Topic{
		Topic: q.Name, Status: string(q.Status), Counts: api.Counts(q.Counts), Subscriptions: append([]string{}, subscriptions...), Unrouted: q.Unrouted,
		UnroutedTo: q.Topic.Unrouted, Duplicates: q.Duplicates, Blocked: newBlockedTasks(q), Dialect: q.Topic.FilterDialect, Compression: q.Compression,
		Info: q,
	}
}

// Rule converts r.
func Rule(r broker.Rule) api.Rule {
	return api.Rule{Rule: r.Name, Filter: FilterText(r), Action: r.Action}
}

// FilterText returns the rule's condition without its action.
func FilterText(r broker.Rule) string {
	r.Action = ""
	return r.String()
}

// ParseRate returns the messages per second of a rate as in rate_limit, such as 50/s, 100/m or 5/10s, or of a plain number such as 0.5.
// A number above model.MaxRateCount counts as that.
func ParseRate(text string) (float64, error) {
	if r, err := model.ParseRate(text); err == nil {
		return float64(r.Count) / r.Per.Seconds(), nil
	}
	if n, err := strconv.ParseFloat(strings.TrimSuffix(strings.TrimSpace(text), "/s"), 64); err == nil && n >= 0.001 {
		return min(n, model.MaxRateCount), nil
	}
	return 0, fmt.Errorf("must be a rate such as 50/s, 100/m or 0.5 (per second), got %.40q", text)
}
