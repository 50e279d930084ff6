// Package bottleneck finds the limit that holds a queue's messages back. The CLI, the console and the metrics share its answer.
package bottleneck

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// The limits. A host reports Memory, Connections and PinnedVersion in model.MonitorReport.WaitsFor, since only it knows of them.
const (
	NoConsumer    = "no_consumer"
	Circuit       = "circuit"
	Connections   = "connections"
	Memory        = "memory"
	PinnedVersion = "pinned_version"
	Readers       = "readers"
	Rate          = "rate"
	Suspects      = "suspects"
)

// What else a host can report in WaitsFor.
const (
	MemoryIsFull       = "memory_is_full"      // no attempt waits, because the host takes no more messages than fit
	ConnectionsRefused = "connections_refused" // by PostgreSQL, so attempts are postponed
)

// minAge keeps messages that merely pass through from looking held back.
const minAge = time.Second

// Bottleneck is a limit that messages wait for.
type Bottleneck struct {
	Limit   string
	Setting string // that lifts it; "": none does
	Detail  string // the cause and the remedy, for people
	Target  string // of a broker.Hold
}

// Find returns what holds q back, given the monitors that hosts have on it and whether a worker polls it, or nil.
// A stopped queue has none, since its status says why.
func Find(q *broker.QueueInfo, monitors []model.MonitorReport, isPolled bool) *Bottleneck {
	delivers := q.Status.CanReceive() && !q.IsFenced() && q.ForwardTo == "" && q.Topic == nil
	if !delivers {
		return nil
	}
	if hold := lackOfRoom(q); hold != nil {
		return hold
	}
	if cause := postponedBy(monitors); cause != nil && q.Counts.Ready+q.Counts.Retrying > 0 {
		return cause
	}
	if q.Counts.Retrying > 0 && slices.ContainsFunc(monitors, func(m model.MonitorReport) bool { return m.WaitsFor == PinnedVersion }) {
		return &Bottleneck{Limit: PinnedVersion, Detail: "a workflow is pinned to a version that a host cannot run; restore its grant or key, or run parley job upgrade"}
	}
	if q.WaitingSuspects > q.Counts.Ready { // else most of the backlog waits for something else
		return waitingSuspects(q)
	}
	return cmp.Or(limitOfConsumers(q, monitors, isPolled), waitingSuspects(q))
}

func waitingSuspects(q *broker.QueueInfo) *Bottleneck {
	if q.WaitingSuspects == 0 {
		return nil
	}
	return &Bottleneck{Limit: Suspects, Detail: english.Plural(q.WaitingSuspects, "suspect") + " of a crash must wait; " +
		"a process runs one at first and twice as many after each round without a crash; last attempts run one by one, until you raise max_delivery_count"}
}

func limitOfConsumers(q *broker.QueueInfo, monitors []model.MonitorReport, isPolled bool) *Bottleneck {
	hasConsumer := isPolled || len(monitors) > 0 || q.Readers > 0 || q.Counts.Locked > 0 || !q.NextToken.IsZero()
	if q.Counts.Ready > 0 && !hasConsumer {
		return &Bottleneck{Limit: NoConsumer, Setting: "plugins", Detail: "nothing receives from it; add a plugin for the queue under plugins, or start a worker"}
	}
	lockedOnesWait := waitsOnAHost(q, monitors) && !q.Oldest.IsZero() && q.At.Sub(q.Oldest) >= minAge
	if q.LongestWait() < minAge && !lockedOnesWait {
		return nil
	}
	if busy := busyHosts(monitors); busy != nil || q.Counts.Ready == 0 {
		return busy
	}
	// Ready messages of a session or a conversation may only wait for the one before them.
	isOrdered := q.RequiresSession || q.Open > 0
	switch f := q.Fairness; {
	case !q.NextToken.IsZero() && q.RateLimit.Rate.Count > 0:
		return &Bottleneck{Limit: Rate, Setting: "rate_limit", Detail: fmt.Sprintf("deliveries are limited to %v; raise the queue's rate_limit", q.RateLimit.Rate)}
	case !q.NextToken.IsZero():
		return &Bottleneck{Limit: Rate, Setting: "fairness.rate", Detail: fmt.Sprintf("deliveries are limited to %v per key; raise the queue's fairness.rate", f.Rate)}
	case isOrdered:
		return nil
	case f.MaxConcurrency > 0 && q.Counts.Locked >= int64(f.MaxConcurrency):
		return &Bottleneck{Limit: Readers, Setting: "fairness.max_concurrency", Detail: fmt.Sprintf("a key may have %d in flight; raise the queue's fairness.max_concurrency", f.MaxConcurrency)}
	case len(monitors) == 0 && q.Counts.Locked > 0:
		return &Bottleneck{Limit: Readers, Setting: "concurrency", Detail: "its workers hold " + english.Plural(q.Counts.Locked, "message") + " and take no more; raise their concurrency, or start more"}
	}
	return nil
}

func postponedBy(monitors []model.MonitorReport) *Bottleneck {
	for i := range monitors {
		if monitors[i].WaitsFor == ConnectionsRefused {
			return &Bottleneck{Limit: Connections, Setting: "max_connections", Detail: "PostgreSQL refuses further connections; lower the database's max_connections, or raise PostgreSQL's limit"}
		}
		var open []model.OpenBreakers
		if json.Unmarshal([]byte(monitors[i].Breakers), &open) == nil && len(open) > 0 {
			detail := fmt.Sprintf("the circuit breaker for %s is open (%s); it closes at the first answer", open[0].Destination, english.Truncate(open[0].Reason, 200))
			return &Bottleneck{Limit: Circuit, Detail: detail}
		}
	}
	return nil
}

// waitsOnAHost reports whether some locked messages have not reached their handler.
func waitsOnAHost(q *broker.QueueInfo, monitors []model.MonitorReport) bool {
	return q.Counts.Locked > 0 && slices.ContainsFunc(monitors, func(m model.MonitorReport) bool {
		return m.WaitsFor == Connections || m.WaitsFor == Memory
	})
}

// busyHosts returns why the hosts run no more attempts, if they could not.
func busyHosts(monitors []model.MonitorReport) *Bottleneck {
	if len(monitors) == 0 {
		return nil
	}
	running, allowed := 0, 0
	for i := range monitors {
		m := &monitors[i]
		switch m.WaitsFor {
		case Connections:
			return &Bottleneck{Limit: Connections, Setting: "max_connections", Detail: "attempts of plugin " + m.Plugin + " wait for a database connection; raise the database's max_connections"}
		case Memory, MemoryIsFull:
			detail := "no more instances of plugin " + m.Plugin + " fit in memory"
			if m.MemoryHolders != "" {
				detail += " (" + m.MemoryHolders + ")"
			}
			return &Bottleneck{Limit: Memory, Setting: "memory_budget", Detail: detail + "; raise host.memory_budget, or add hosts"}
		}
		running, allowed = running+m.Running, max(allowed, m.MaxReaders)
	}
	if running < allowed {
		return nil
	}
	return &Bottleneck{Limit: Readers, Setting: "max_queue_readers", Detail: fmt.Sprintf("plugin %s may run %s at once; raise its max_queue_readers", monitors[0].Plugin, english.Plural(allowed, "attempt"))}
}

// IsPoisoned reports whether poison detection has stopped q. A program may set the same status on purpose.
func IsPoisoned(q *broker.QueueInfo) bool {
	return q.Status == broker.QueueOff && (q.Disabled == nil || q.Disabled.Reason != model.DisabledByOperator)
}

// lossSpan is for how long the last message that has expired counts, if no consumer comes.
const lossSpan = time.Hour

// IsLosing reports whether messages of q have recently been dropped at their TTL, and there is still nothing that would receive the next.
func IsLosing(q *broker.QueueInfo, monitors []model.MonitorReport, isPolled bool) bool {
	if q.ExpiredAt.IsZero() || q.At.Sub(q.ExpiredAt) > lossSpan {
		return false
	}
	canRun := func(m model.MonitorReport) bool { return !m.Paused && m.Recess == "" }
	hasConsumer := isPolled || slices.ContainsFunc(monitors, canRun) || q.Counts.Locked > 0 || !q.NextToken.IsZero() || q.ForwardTo != ""
	return !hasConsumer || !q.Status.CanReceive()
}

// IsFull reports whether q is nearly at its max_size, and has no room for a message of the average size of its own.
func IsFull(q *broker.QueueInfo) bool {
	room := int64(q.MaxSize) - q.QuotaBytes
	return q.MaxSize > 0 && room < int64(q.MaxSize)/5 && room < q.QuotaBytes/max(q.Counts.Total, 1)
}
