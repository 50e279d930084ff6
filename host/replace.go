package host

import (
	"slices"
	"sync/atomic"
	"time"
)

// ReplacePlugins removes the plugins of some queues and adds others, without interrupting the rest. A removed plugin stops receiving, finishes its
// running attempts and releases its prefetched messages uncounted. drained is closed after that, and the caller may then close its Runner.
// A plugin that is removed and added with the same name and queue keeps its counters. After ErrConfig or ErrNoPlugin nothing has changed.
func (h *Host) ReplacePlugins(removeQueues []string, add []PluginConfig) (drained <-chan struct{}, err error) {
	added, removed, err := h.swapMonitors(removeQueues, add)
	if err != nil {
		return nil, err
	}
	done := make(chan struct{})
	var draining atomic.Int64
	draining.Store(int64(len(removed)) + 1)
	oneDrained := func() {
		if draining.Add(-1) == 0 {
			close(done)
		}
	}
	for _, m := range removed {
		m.remove(func() {
			h.claimFreedSlots(m.queue)
			oneDrained()
		})
	}
	oneDrained()
	h.warnUnread(added)
	for _, m := range added {
		m.wake(true)
	}
	h.RequestHeartbeat()
	return done, nil
}

func (h *Host) swapMonitors(removeQueues []string, add []PluginConfig) (added, removed []*monitor, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	cfg := Config{Readers: h.cfg.Readers, Waker: h.cfg.Waker, Name: h.cfg.Name, Plugins: slices.Clone(add)}
	leaving := map[string]*monitor{}
	for _, queue := range removeQueues {
		if leaving[queue] = h.monitors[queue]; leaving[queue] == nil {
			return nil, nil, noPlugin(queue)
		}
	}
	var kept []*monitor
	for _, m := range h.order {
		if leaving[m.queue] != nil {
			removed = append(removed, m)
			continue
		}
		kept = append(kept, m)
		cfg.Plugins = append(cfg.Plugins, PluginConfig{Name: m.name, Queue: m.queue, Runner: m.runner.Load().runner}) // so that its queue counts as taken
	}
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, nil, err
	}
	for queue := range leaving {
		delete(h.monitors, queue)
	}
	for i := range add {
		m := newMonitor(h, &cfg.Plugins[i])
		if before := leaving[m.queue]; before != nil && before.name == m.name {
			m.count, m.backoffs = before.count, before.backoffs
		}
		m.draining = h.draining
		h.monitors[m.queue], added = m, append(added, m)
	}
	h.order = slices.Concat(kept, added)
	return added, removed, nil
}

func (h *Host) allMonitors() []*monitor {
	h.mu.RLock()
	defer h.mu.RUnlock()
	return h.order
}

func (h *Host) monitorOf(queue string) (m *monitor, ok bool) {
	h.mu.RLock()
	defer h.mu.RUnlock()
	m, ok = h.monitors[queue]
	return m, ok
}

// remove drains m, and calls onDrained when its last reader has closed.
func (m *monitor) remove(onDrained func()) {
	m.drain()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.onDrained = onDrained
	m.reportDrained()
}

// reportDrained calls onDrained if that is due. The caller holds mu.
func (m *monitor) reportDrained() {
	if report := m.onDrained; report != nil && len(m.readers) == 0 {
		m.onDrained = nil
		report()
	}
}

// claimFreedSlots has the plugin of queue, if there is one, open its readers again. Its predecessor held slots of max_queue_readers until now.
func (h *Host) claimFreedSlots(queue string) {
	m, ok := h.monitorOf(queue)
	if !ok {
		return
	}
	m.mu.Lock()
	m.limitedUntil, m.rebalancing = time.Time{}, true
	m.rebalance()
	m.mu.Unlock()
	m.wake(true)
}
