package redisbroker

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func (x *rig) memory(queue string) model.QueueMemory {
	all, err := x.b.QueueMemory(x.t.Context())
	x.ok(err)
	return all[slices.IndexFunc(all, func(m model.QueueMemory) bool { return m.Queue == queue })]
}

func TestQueueMemoryCountsEveryKey(t *testing.T) {
	t.Parallel()
	const size = 100_000
	// These are estimated from counters, so TestMemoryUsageTellsTheKindsOfDataApart and usage.txt fill them through the product.
	byCounters := []string{"s:", "sch", "schm", "schn", "job:", "jobs:states", "jobs:starts", "early"}
	x, filling := newRig(t, nil), strings.Repeat("x", size)
	for name := range keysInUse(t) {
		if strings.HasPrefix(name, "{ns}") || slices.Contains(byCounters, name) {
			continue
		}
		rewind, key := x.snapshot(), x.b.conn.Keys().Prefix("q")+name
		if name == "events" || name == "trail" || name == "archive" {
			x.do(t, "XADD", key, "*", "filling", filling)
		} else if name == "dd" {
			x.do(t, "ZADD", key, 1, filling)
		} else {
			x.do(t, "HSET", key, "filling", filling)
		}
		m := x.memory("q")
		if total := m.Backlog + m.Workflows + m.History + m.DeadLetters + m.Logs + m.State; total < size {
			t.Errorf("with %d bytes in %s, the queue has %+v", size, name, m)
		}
		rewind()
	}
}

func TestQueueMemoryHasTheStateOfSessions(t *testing.T) {
	t.Parallel()
	const sessions, size = 1200, 5000 // more than are sampled
	x, subscription := newRig(t, nil), broker.DefaultSubscription("news", "all")
	applyDefinitions(t, x.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultTopic("news"), subscription}})
	for i := range sessions {
		x.ok(x.b.SetSessionState(t.Context(), subscription.Name, fmt.Sprint("a:", i), broker.GroupState{"cart": make([]byte, size)}))
	}
	if m := x.memory(subscription.Name); m.State < sessions*size || m.State > sessions*size*1.1 || m.Backlog+m.DeadLetters > 0 {
		t.Errorf("with %d bytes of state, the subscription has %+v", sessions*size, m)
	}
}
