package console

import (
	"context"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
)

// How old a snapshot may get.
const (
	snapshotRefresh = time.Second      // then a request starts a refresh, but does not wait for it
	snapshotExpiry  = 10 * time.Second // then it waits
	snapshotTimeout = 4 * time.Second
)

// inflowSpan is the period over which a queue's new dead letters are counted.
const inflowSpan = 5 * time.Minute

// snapshot is the state of the whole namespace. Requests share it, and must not modify it.
type snapshot struct {
	queues   []*queueRow // including topics, sorted by name
	byName   map[string]*queueRow
	hosts    []api.Host
	monitors map[string][]api.HostMonitor // by path
	at       time.Time                    // by the broker's clock
	partial  error                        // why some queues are missing
}

// snapshotCache makes the load on Redis independent of the number of open tabs.
type snapshotCache struct {
	mu      sync.Mutex
	latest  *snapshotLoad // the last that finished
	pending *snapshotLoad
}

type snapshotLoad struct {
	done     chan struct{}
	snapshot *snapshot
	err      error
	finished time.Time
	took     time.Duration
}

func (c *snapshotCache) invalidate() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.latest, c.pending = nil, nil
}

// snapshot returns a recent snapshot, or the error of the latest attempt to load one.
func (v *visit) snapshot() (*snapshot, error) {
	load := v.recentSnapshot()
	select {
	case <-load.done:
		return load.snapshot, load.err
	case <-v.ctx.Done():
		return nil, v.ctx.Err()
	}
}

func (h *Handler) recentSnapshot() *snapshotLoad {
	c := &h.snapshots
	c.mu.Lock()
	defer c.mu.Unlock()
	age, refresh := snapshotExpiry, snapshotRefresh
	if c.latest != nil {
		age = time.Since(c.latest.finished)
		if c.latest.err == nil { // a large namespace is read less often, so that Redis spends little time on it
			refresh = min(max(refresh, 10*c.latest.took), snapshotExpiry/2)
		}
	}
	if age >= refresh && c.pending == nil {
		load := &snapshotLoad{done: make(chan struct{})}
		c.pending = load
		h.spawn(func() { h.loadSnapshot(load) })
	}
	if age >= snapshotExpiry {
		return c.pending
	}
	return c.latest
}

func (h *Handler) loadSnapshot(load *snapshotLoad) {
	defer close(load.done)
	ctx, cancel := context.WithTimeout(h.life, snapshotTimeout)
	defer cancel()
	start := time.Now()
	load.snapshot, load.err = h.readSnapshot(ctx)
	load.finished, load.took = time.Now(), time.Since(start)
	c := &h.snapshots
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending == load { // else it may predate a change
		c.latest, c.pending = load, nil
	}
}

func (h *Handler) readSnapshot(ctx context.Context) (*snapshot, error) {
	queues, partial := h.admin.Queues(ctx)
	if partial != nil && len(queues) == 0 {
		return nil, partial
	}
	hosts, err := h.admin.Hosts(ctx)
	if err != nil {
		return nil, err
	}
	var withDeadLetters []string
	for i := range queues {
		if q := &queues[i]; q.Counts.DeadLetter+q.Counts.TransferDeadLetter > 0 || q.ForwardDeadTo != "" || len(q.DeadBy) > 0 {
			withDeadLetters = append(withDeadLetters, q.Name)
		}
	}
	recent, err := h.admin.History(ctx, api.HistoryRequest{Span: inflowSpan, Queues: withDeadLetters})
	if err != nil {
		return nil, err
	}
	s := &snapshot{byName: make(map[string]*queueRow, len(queues)), hosts: hosts, monitors: api.MonitorsByQueue(hosts), partial: partial}
	for i := range queues {
		q := &queues[i]
		row := newQueueRow(q, s.monitors[q.Name], recent.Queues[q.Name])
		s.queues, s.byName[q.Name] = append(s.queues, row), row
		if q.Info.At.After(s.at) {
			s.at = q.Info.At
		}
	}
	return s, nil
}

// visibleQueues returns the queues and subscriptions in the user's scope, in a slice of its own.
func (v *visit) visibleQueues(s *snapshot) []*queueRow {
	var rows []*queueRow
	for _, q := range s.queues {
		if !q.IsTopic() && v.Sees(q.Name) {
			rows = append(rows, q)
		}
	}
	return rows
}

// deadLetterCounts returns how many dead letters each dead-letter path of q has.
func (q *queueRow) deadLetterCounts() map[string]int64 {
	return map[string]int64{
		broker.FormatDeadLetterPath(q.Name): q.Counts.DeadLetter, broker.FormatTransferDeadLetterPath(q.Name): q.Counts.TransferDeadLetter,
	}
}
