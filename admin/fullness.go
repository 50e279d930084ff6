package admin

import (
	"fmt"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// fullness returns the incident of a queue that rejects sends. That of a subscription is its topic's too.
func fullness(q *broker.QueueInfo) (list incidentList) {
	if !bottleneck.IsFull(q) {
		return nil
	}
	title, cause := q.Name+" is full", fmt.Sprintf("It holds %s of its max_size of %s, dead letters included, so sends are rejected",
		english.Bytes(q.QuotaBytes), english.Bytes(int64(q.MaxSize)))
	if topic, name, isSubscription := broker.SplitSubscription(q.Name); isSubscription {
		title = "Subscription " + name + " blocks topic " + topic
	}
	remedy := "have it consumed, or " + asManager + "raise max_size or run " + english.Command("queue purge %s", q.Name)
	if q.Bytes < q.QuotaBytes/2 && 2*(q.Counts.DeadLetter+q.Counts.TransferDeadLetter) > q.Counts.Total {
		path := convert.DeadLetterPath(q.Name)
		if q.Counts.TransferDeadLetter > q.Counts.DeadLetter {
			path = broker.FormatTransferDeadLetterPath(q.Name)
		}
		cause += ". Most of that is dead letters, which no consumer frees"
		remedy = asManager + "raise max_size, and then resubmit or purge those of " + english.Command("deadletter list %s", path)
	}
	list.add(api.HealthBlocked, runbookFull, title, cause, remedy)
	return list
}

// backpressure returns the incident of a queue whose sends have no room. That of a cycle is the same for all its queues.
func backpressure(q *api.Queue, cycle []string) (list incidentList) {
	if cycle != nil {
		list.add(api.HealthBlocked, runbookHeldBack, "Queues wait for each other: "+bottleneck.FormatCycle(cycle),
			"Each is held back until the next has room for its sends, so none drains", asManager+bottleneck.CycleRemedy)
		return list
	}
	if q.HeldBack == nil || q.HeldBack.Target == "" {
		return nil
	}
	health := api.HealthBlocked
	if followsTarget := q.HeldBack.Limit == bottleneck.FullTarget || q.HeldBack.Limit == bottleneck.Transmission; followsTarget {
		health = api.HealthLagging
	}
	cause, remedy := splitAdvice(q.HeldBack.Detail)
	if q.HeldBack.Limit == bottleneck.MemoryShare {
		list.add(health, runbookHeldBack, q.Name+" takes too much of Redis", "It is held back: "+cause, asManager+remedy)
		return list
	}
	list.add(health, runbookHeldBack, q.Name+" is held back for "+q.HeldBack.Target, "Backpressure: "+cause, asManager+remedy)
	return list
}
