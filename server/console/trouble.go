package console

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
)

// severity orders the kinds of trouble.
type severity int

const (
	healthy severity = iota
	deadLettering
	lagging
	noHost
	disabled
	blocked
	off
)

// lagThreshold is the age of the oldest message at which a queue counts as lagging.
const lagThreshold = time.Minute

// queueRow is a queue with its worst trouble.
type queueRow struct {
	*api.Queue
	Monitors []api.HostMonitor
	Backlog  int64
	Dead     int64 // in the DLQ and the transfer DLQ
	Age      time.Duration
	Inflow   int64 // dead letters in the last inflowSpan

	severity severity
	Label    string
	Detail   string
}

func newQueueRow(q *api.Queue, monitors []api.HostMonitor, recent []broker.Traffic) *queueRow {
	row := &queueRow{
		Queue: q, Monitors: monitors,
		Backlog: q.Counts.Ready + q.Counts.Locked + q.Counts.Retrying, Dead: q.Counts.DeadLetter + q.Counts.TransferDeadLetter,
	}
	if !q.Info.Oldest.IsZero() {
		row.Age = q.Info.At.Sub(q.Info.Oldest)
	}
	for _, t := range recent {
		row.Inflow += t.DeadLettered
	}
	row.severity, row.Label, row.Detail = row.diagnose()
	return row
}

func (q *queueRow) diagnose() (s severity, label, detail string) {
	if d := q.Info.Disabled; d != nil && q.Info.Status == broker.QueueOff {
		return off, "OFF", fmt.Sprintf("Message %d failed %s in a row: %s", d.SequenceNumber, plural(int64(d.Failures), "time"), truncate(d.LastError, 300))
	}
	if reason := q.blockage(); reason != "" {
		return blocked, "blocked", reason
	}
	switch {
	case q.Info.Status == broker.QueueOff:
		return off, "OFF", "A poison message stopped it"
	case q.Info.Status != broker.QueueActive:
		detail = "Disabled by an operator"
		if q.Disabled != nil && q.Disabled.Client != "" {
			detail = "Disabled by " + q.Disabled.Client
		}
		return disabled, strings.ReplaceAll(q.Status, "_", " "), detail
	case q.Counts.Ready > 0 && q.Counts.Locked == 0 && len(q.Hosts)+q.Readers == 0 && q.ForwardTo == "" && !q.IsTopic():
		return noHost, "no host", "Messages are ready, and no host has a plugin for this queue"
	case q.Age >= lagThreshold:
		return lagging, "lagging", "The oldest message has waited " + shortDuration(q.Age)
	case q.Inflow > 0:
		return deadLettering, "failing", plural(q.Inflow, "new dead letter") + " in " + shortDuration(inflowSpan)
	}
	return healthy, "healthy", ""
}

// blockage says what cannot make progress, or returns "".
func (q *queueRow) blockage() string {
	if len(q.Blocked) > 0 {
		return q.Blocked[0].Task + " is blocked: " + q.Blocked[0].Reason
	}
	for i := range q.Monitors {
		if m := &q.Monitors[i]; m.Recess != "" {
			return "Plugin " + m.Plugin + " cannot run: " + m.Recess
		}
	}
	if q.ParkedGroups > 0 {
		return plural(q.ParkedGroups, "group") + " parked behind dead letters"
	}
	return ""
}

// IsTopic reports whether the row is a topic.
func (q *queueRow) IsTopic() bool { return q.Info.Topic != nil }

// Tone is the colour of the row's label.
func (q *queueRow) Tone() string {
	switch {
	case q.severity >= blocked:
		return "bad"
	case q.severity > healthy:
		return "warn"
	}
	return "ok"
}

// queueOrders are the sort orders of the queue table. Ties keep the order of names.
var queueOrders = map[string]func(a, b *queueRow) int{
	"":        byTrouble,
	"name":    func(*queueRow, *queueRow) int { return 0 },
	"backlog": func(a, b *queueRow) int { return cmp.Compare(b.Backlog, a.Backlog) },
	"oldest":  func(a, b *queueRow) int { return cmp.Compare(b.Age, a.Age) },
	"dead":    func(a, b *queueRow) int { return cmp.Compare(b.Dead, a.Dead) },
}

// byTrouble ignores the age and backlog of healthy queues, so that their rows do not jump at every refresh.
func byTrouble(a, b *queueRow) int {
	if a.severity != b.severity {
		return cmp.Compare(b.severity, a.severity)
	}
	byAge := 0
	if a.severity >= lagging {
		byAge = cmp.Compare(b.Age, a.Age)
	}
	return cmp.Or(byAge, cmp.Compare(b.Inflow, a.Inflow), cmp.Compare(b.Dead, a.Dead))
}
