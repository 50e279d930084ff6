package activity

import (
	"context"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

// Queue waits are part of a plugin's statistics. The consumers that receive from a queue under lock tokens count as one more plugin.

// workersOf names that plugin. No real one has a slash in its name.
func workersOf(queue string) string { return "workers/" + queue }

// maxWorkerQueues bounds what a Recorder remembers of queues that come and go. One that it has forgotten goes on under a new writer.
const maxWorkerQueues = 4096

func (p *pending) addWaits(u *model.Unit, start time.Time) {
	for i := range u.Messages {
		if wait, isKnown := u.Messages[i].WaitUntil(start); isKnown {
			if p.waits == nil {
				p.waits = new(bucketCounts)
			}
			p.waits[bucketOf(wait.Round(time.Millisecond))]++ // the resolution of Redis's clock
		}
	}
}

// Received records the queue wait of a delivery under a lock token.
func (r *Recorder) Received(path string, d model.Delivery) {
	if broker.ParsePath(path).Sub != broker.SubNone {
		return
	}
	p := r.workersOn(broker.ParsePath(path).Entity)
	p.lock()
	defer p.mu.Unlock()
	p.pending.addWaits(d.Unit, d.ReceivedAt)
}

func (r *Recorder) workersOn(queue string) *plugin {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.workers[queue] == nil {
		if r.workers == nil || len(r.workers) == maxWorkerQueues {
			r.workers = map[string]*plugin{}
		}
		queue = strings.Clone(queue)
		r.workers[queue] = r.newPlugin(workersOf(queue), queue)
	}
	return r.workers[queue]
}

// ReadWaits reads the latest r.Points points of a queue's waits: for those plugins, and for consumers under lock tokens.
func ReadWaits(ctx context.Context, store Store, queue string, plugins []string, r model.HistoryResolution) (api.QueueWaits, error) {
	h, err := ReadHistory(ctx, store, workersOf(queue), r, func(string) bool { return true })
	for _, plugin := range plugins {
		if err == nil {
			err = h.read(ctx, store, plugin, func(read string) bool { return read == queue })
		}
	}
	if err != nil {
		return api.QueueWaits{}, err
	}
	waits := api.QueueWaits{Start: api.Time(h.start), Step: r.Step, Total: h.total.Waits.waitStats()}
	for i := range h.points {
		waits.Points = append(waits.Points, h.points[i].Waits.waitStats())
	}
	return waits, nil
}

func (d durations) waitStats() api.WaitStats {
	stats := api.WaitStats{P50: d.percentile(0.50), P95: d.percentile(0.95)}
	for _, n := range d {
		stats.Messages += n
	}
	return stats
}
