package console

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
)

// healthOrder goes from the best to the worst.
var healthOrder = []string{api.HealthOK, api.HealthUnknown, api.HealthLowMemory, api.HealthFailing, api.HealthLagging, api.HealthNoHost, api.HealthDisabled, api.HealthBlocked, api.HealthOff}

func severityOf(health string) int { return slices.Index(healthOrder, health) }

// queueRow is a queue as tables show it.
type queueRow struct {
	*api.Queue
	Monitors []api.HostMonitor
	Backlog  int64
	Dead     int64 // in the DLQ and the transfer DLQ
	Age      time.Duration
}

func newQueueRow(q *api.Queue, monitors []api.HostMonitor) *queueRow {
	return &queueRow{
		Queue: q, Monitors: monitors, Age: q.Info.LongestWait(),
		Backlog: q.Counts.Ready + q.Counts.Locked + q.Counts.Retrying, Dead: q.Counts.DeadLetter + q.Counts.TransferDeadLetter,
	}
}

func (q *queueRow) severity() int { return severityOf(q.Health) }

// urgencyOf ranks the pause of a template's plugin below its failures, since among many customers some are always paused on purpose.
func urgencyOf(template, health string) int {
	if template != "" && health == api.HealthDisabled {
		return severityOf(api.HealthLowMemory)
	}
	return severityOf(health)
}

func (q *queueRow) urgency() int { return urgencyOf(q.Template, q.Health) }

// Scheduled leaves out waiting workflows, although each has a scheduled message.
func (q *queueRow) Scheduled() int64 { return max(q.Counts.Scheduled-q.Info.WaitingWorkflows, 0) }

// Limit is what holds the queue back, unless an incident has that as its cause.
func (q *queueRow) Limit() string {
	if q.HeldBack == nil {
		return ""
	}
	cause, _, _ := strings.Cut(q.HeldBack.Detail, "; ")
	if slices.ContainsFunc(q.Incidents, func(i api.Incident) bool { return strings.Contains(i.Cause, cause) }) {
		return ""
	}
	return q.HeldBack.Detail
}

// IsTopic reports whether the row is a topic.
func (q *queueRow) IsTopic() bool { return q.Info.Topic != nil }

// Label is the row's health in words.
func (q *queueRow) Label() string {
	switch q.Health {
	case api.HealthOff:
		return "OFF"
	case api.HealthDisabled:
		return strings.ReplaceAll(q.Status, "_", " ")
	}
	return strings.ReplaceAll(q.Health, "_", " ")
}

// Tone is the colour of the row's label.
func (q *queueRow) Tone() string {
	switch q.Health {
	case api.HealthOff, api.HealthBlocked:
		return "bad"
	case api.HealthOK:
		return "ok"
	}
	return "warn"
}

var errSortOrder = broker.ErrInvalid.With("sort must be name, backlog, oldest or dead, or absent to sort by trouble")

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
	if a.urgency() != b.urgency() {
		return cmp.Compare(b.urgency(), a.urgency())
	}
	byAge := 0
	if a.urgency() >= severityOf(api.HealthLagging) {
		byAge = cmp.Compare(b.Age, a.Age)
	}
	return cmp.Or(byAge, cmp.Compare(b.RecentDead, a.RecentDead), cmp.Compare(b.Dead, a.Dead))
}
