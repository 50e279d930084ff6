package redisbroker

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"parley/internal/model"
)

// Measure reads all queues and servers in a few round trips. Its cost grows with queues, not with messages. Unreadable ones are omitted and
// reported in the error.
func (b *Broker) Measure(ctx context.Context) (m model.Measures, err error) {
	masters := make(chan map[string]bool, 1)
	go func() { masters <- b.conn.Masters(ctx) }() // a dead master can use up the time of the other calls
	var errs [5]error
	m.Queues, errs[0] = b.queueViews.Measure(ctx)
	m.Hosts, errs[1] = b.hostRegistry.Count(ctx)
	m.Servers, errs[2] = b.conn.Memory(ctx)
	m.Databases, errs[3] = b.hostRegistry.Databases(ctx)
	errs[4] = b.addConsumers(ctx, m.Queues)
	m.Masters = <-masters
	return m, errors.Join(errs[:]...)
}

// addConsumers reads the reports of hosts and workers only for queues with messages, because they are large.
func (b *Broker) addConsumers(ctx context.Context, queues []model.QueueMeasures) error {
	waiting := map[string]*model.QueueMeasures{}
	for i := range queues {
		if q := &queues[i]; q.Counts.Ready+q.Counts.Locked+q.Counts.Retrying > 0 || !q.ExpiredAt.IsZero() {
			waiting[q.Name] = q
		}
	}
	if len(waiting) == 0 {
		return nil
	}
	names := slices.Collect(maps.Keys(waiting))
	hosts, err := b.hostRegistry.OfQueues(ctx, names)
	for _, h := range hosts {
		for _, m := range h.Monitors {
			if q := waiting[m.Queue]; q != nil {
				q.Monitors = append(q.Monitors, m)
			}
		}
	}
	workers, workersErr := b.hostRegistry.WorkersOf(ctx, names)
	for queue := range workers {
		waiting[queue].IsPolled = true
	}
	return errors.Join(err, workersErr)
}

// ObserveScripts registers f to receive the name and latency of each script call. f runs on the delivery path, on many goroutines.
func (b *Broker) ObserveScripts(f func(script string, took time.Duration)) { b.conn.ObserveScripts(f) }

// ObserveReaped calls f with each attempt whose expired lock is found by a call other than Maintain, such as a receive.
// It replaces the previous f, which must not block.
func (b *Broker) ObserveReaped(f func(*model.DeadAttempt)) { b.promoter.Reaped.Store(&f) }
