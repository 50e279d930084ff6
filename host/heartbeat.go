package host

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
)

// heartbeatInterval is how often a host with Config.Hosts publishes the monitors that changed.
const heartbeatInterval = time.Second

const (
	heartbeatKeepAlive = 5 * time.Second // longest silence when nothing changes
	heartbeatResync    = time.Minute     // all monitors are sent again, in case Redis lost them
	removalMemory      = time.Hour       // for so long a resync repeats the removal of a monitor, which Redis may have regained with an earlier state
	heartbeatTTL       = 15 * time.Second
)

// HostRegistry stores a host's heartbeat, and its samples of the traffic history.
type HostRegistry interface {
	model.Hosts
	model.History
}

// heartbeat publishes the host's queue monitors, which is how operators and the in-use guards know that it exists.
type heartbeat struct {
	hosts     HostRegistry // nil if nothing is published
	name      string
	monitors  func() []MonitorInfo
	amend     func(*model.MonitorReport) // Config.Report
	log       *slog.Logger
	requested signal

	mu         sync.Mutex                     // guards the fields below
	published  map[string]model.MonitorReport // by queue
	listed     map[string]time.Time           // the queues that the broker may list for this host, and since when it should not
	lastResync time.Time
	lastSent   time.Time
	failing    bool // the last attempt failed and was logged
}

// start publishes until stop is called, which also unregisters the host. It outlives ctx because a draining host still holds messages.
func (b *heartbeat) start(ctx context.Context) (stop func()) {
	if b.hosts == nil {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var loop sync.WaitGroup
	loop.Go(func() { b.run(ctx) })
	loop.Go(func() { recordHistory(ctx, b.hosts, b.log) })
	return func() {
		cancel()
		loop.Wait()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settleLimit)
		defer cancel()
		_ = b.hosts.ForgetHost(ctx, b.name) // the entry expires if this fails
	}
}

func (b *heartbeat) run(ctx context.Context) {
	tick := time.Tick(heartbeatInterval)
	for {
		b.publish(ctx, time.Now())
		select {
		case <-tick:
		case <-b.requested:
		case <-ctx.Done():
			return
		}
	}
}

// publish sends the monitors that changed since the last call.
func (b *heartbeat) publish(ctx context.Context, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	resync := now.Sub(b.lastResync) >= heartbeatResync
	r := model.HostReport{Name: b.name}
	monitors, removed := b.monitors(), maps.Clone(b.listed)
	for _, info := range monitors {
		b.listed[info.Queue] = time.Time{}
		delete(removed, info.Queue)
		m := newMonitorReport(&info)
		if b.amend != nil {
			b.amend(&m)
		}
		m.RecessEnds, m.LastActivated, m.LastEmpty = asStored(m.RecessEnds), asStored(m.LastActivated), asStored(m.LastEmpty)
		if before, known := b.published[m.Queue]; resync || !known || before != m {
			r.Monitors = append(r.Monitors, m)
		}
	}
	maps.DeleteFunc(removed, func(_ string, since time.Time) bool { return !since.IsZero() && !resync })
	r.Removed = slices.Sorted(maps.Keys(removed))
	if len(r.Monitors)+len(r.Removed) == 0 && now.Sub(b.lastSent) < heartbeatKeepAlive {
		return
	}
	if err := b.hosts.PublishHost(ctx, r, heartbeatTTL); err != nil {
		if !b.failing && ctx.Err() == nil {
			b.log.Warn("failed to publish the queue monitors", slog.Any("error", err))
		}
		b.failing, b.lastResync = true, time.Time{}
		return
	}
	if resync {
		b.published, b.lastResync = make(map[string]model.MonitorReport, len(r.Monitors)), now
	}
	for _, m := range r.Monitors {
		b.published[m.Queue] = m
	}
	for _, queue := range r.Removed {
		if since := b.listed[queue]; since.IsZero() {
			b.listed[queue] = now
		} else if now.Sub(since) > removalMemory {
			delete(b.listed, queue)
		}
		delete(b.published, queue)
	}
	b.failing, b.lastSent = false, now
}

func newMonitorReport(i *MonitorInfo) model.MonitorReport {
	s := i.Settled
	m := model.MonitorReport{
		Queue: i.Queue, Plugin: i.Plugin, Digest: i.Digest, State: string(i.State), Off: i.Off, Paused: i.Paused, MaxReaders: i.MaxReaders,
		Readers: i.Readers, Slots: i.Slots, Running: i.Running, Waiting: i.Waiting,
		ReadersStarted: i.ReadersStarted, ReadersStopped: i.ReadersStopped, LimitReached: i.LimitReached, Errors: i.Errors,
		LeaseLosses: i.LeaseLosses, Units: i.Units, Committed: s[model.Committed],
		RolledBack:   s[model.RolledBack] + s[model.QueueTurned] + s[model.Refused],
		DeadLettered: s[model.DeadLettered], Lost: s[model.Lost], Postponed: s[model.Postponed],
		Recess: i.Fault, RecessEnds: i.RetryAt, LastError: i.LastError, LastActivated: i.LastActivated, LastEmpty: i.LastEmpty,
		Instances: i.Idle + i.Busy, WaitsFor: i.waitsFor, FetchError: i.fetchError,
		InstanceMemory: i.Memory, Limits: i.Limits, Warning: i.Warning, DefaultBudget: i.DefaultBudget, Waste: i.Waste,
	}
	if i.waitsFor == bottleneck.Memory || i.waitsFor == bottleneck.MemoryIsFull {
		m.MemoryHolders = i.MemoryHolders
	}
	if len(i.Breakers) > 0 {
		text, _ := json.Marshal(i.Breakers) // strings, numbers and recent times always encode
		m.Breakers = string(text)
	}
	return m
}

// asStored truncates t to the stored precision, so that an unchanged report compares equal.
func asStored(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
