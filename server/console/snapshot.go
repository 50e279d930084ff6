package console

import (
	"context"
	"sync"
	"time"

	"parley/admin"
	"parley/api"
	"parley/internal/model/convert"
)

// How old a snapshot may get.
const (
	snapshotRefresh = time.Second      // then a request starts a refresh, but does not wait for it
	snapshotExpiry  = 10 * time.Second // then it waits
	snapshotTimeout = 4 * time.Second
)

// snapshot is the state of the whole namespace. Requests share it: they must not modify it, and must filter it by their user's scope.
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
	admin      *admin.Admin
	background *background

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

func (c *snapshotCache) recent() *snapshotLoad {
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
		c.background.spawn(func() { c.load(load) })
	}
	if age >= snapshotExpiry {
		return c.pending
	}
	return c.latest
}

func (c *snapshotCache) load(load *snapshotLoad) {
	defer close(load.done)
	ctx, cancel := context.WithTimeout(admin.WithPrincipal(c.background.life, api.Principal{Name: "console", Role: api.RoleRead}), snapshotTimeout)
	defer cancel()
	start := time.Now()
	load.snapshot, load.err = readSnapshot(ctx, c.admin)
	load.finished, load.took = time.Now(), time.Since(start)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pending == load { // else it may predate a change
		c.latest, c.pending = load, nil
	}
}

func readSnapshot(ctx context.Context, a *admin.Admin) (*snapshot, error) {
	queues, partial := a.Queues(ctx)
	if partial != nil && len(queues) == 0 {
		return nil, partial
	}
	hosts, err := a.Hosts(ctx)
	if err != nil {
		return nil, err
	}
	s := &snapshot{byName: make(map[string]*queueRow, len(queues)), hosts: hosts, monitors: convert.MonitorsByQueue(hosts), partial: partial}
	if len(queues) == 0 {
		s.at = time.Now()
	}
	for i := range queues {
		q := &queues[i]
		row := newQueueRow(q, s.monitors[q.Name])
		s.queues, s.byName[q.Name] = append(s.queues, row), row
		if q.Info.At.After(s.at) {
			s.at = q.Info.At
		}
	}
	return s, nil
}
