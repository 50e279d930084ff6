package host

import (
	"slices"
	"sync/atomic"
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
			if successor, ok := h.monitorOf(m.queue); ok {
				successor.claimFreedSlots()
			}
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
		cfg.Plugins = append(cfg.Plugins, PluginConfig{Name: m.name, Queue: m.queue, Runner: m.runner()}) // so that its queue counts as taken
	}
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, nil, err
	}
	for queue := range leaving {
		delete(h.monitors, queue)
	}
	for i := range add {
		m := h.newMonitor(&cfg.Plugins[i], leaving[cfg.Plugins[i].Queue])
		if h.draining {
			m.drain()
		}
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
