package redistest

import (
	"slices"
	"testing"
)

// Migration moves one hash slot to another master step by step, so that a test can act between the steps.
type Migration struct {
	// From is the master that has the slot, and To the one that imports it.
	From, To *Server

	cluster  *Cluster
	slot     int
	from, to Client
}

// NodeID returns the server's id in its cluster.
func (s *Server) NodeID(t testing.TB) string {
	t.Helper()
	id, _ := mustDo(t, s.Client(t), "CLUSTER", "MYID").(string)
	return id
}

// Owner returns the hash slot of key and the index in Nodes of the master that serves it.
func (c *Cluster) Owner(t testing.TB, key string) (slot, node int) {
	t.Helper()
	n, _ := mustDo(t, c.Nodes[0].Client(t), "CLUSTER", "KEYSLOT", key).(int64)
	node = slices.IndexFunc(c.Nodes, func(s *Server) bool { return s.Client(t).Exists(t.Context(), key).Err() == nil })
	if node < 0 {
		t.Fatalf("redistest: no master serves %s", key)
	}
	return int(n), node
}

// Migrate marks the slot of key as migrating to the next master. It moves no keys.
func (c *Cluster) Migrate(t testing.TB, key string) *Migration {
	t.Helper()
	slot, i := c.Owner(t, key)
	m := &Migration{From: c.Nodes[i], To: c.Nodes[(i+1)%len(c.Nodes)], cluster: c, slot: slot}
	m.from, m.to = m.From.Client(t), m.To.Client(t)
	mustDo(t, m.to, "CLUSTER", "SETSLOT", slot, "IMPORTING", m.From.NodeID(t))
	mustDo(t, m.from, "CLUSTER", "SETSLOT", slot, "MIGRATING", m.To.NodeID(t))
	return m
}

// MoveKeys moves up to n keys and returns how many it moved. A key that exists on both masters fails the test.
func (m *Migration) MoveKeys(t testing.TB, n int) int {
	t.Helper()
	keys, _ := mustDo(t, m.from, "CLUSTER", "GETKEYSINSLOT", m.slot, n).([]any)
	if len(keys) > 0 {
		mustDo(t, m.from, append([]any{"MIGRATE", "127.0.0.1", m.To.proc.port, "", 0, 10_000, "KEYS"}, keys...)...)
	}
	return len(keys)
}

// Finish moves the remaining keys and assigns the slot to its new master.
func (m *Migration) Finish(t testing.TB) {
	t.Helper()
	for m.MoveKeys(t, 100) > 0 {
	}
	id := m.To.NodeID(t)
	for _, node := range append([]*Server{m.To}, m.cluster.Nodes...) {
		mustDo(t, node.Client(t), "CLUSTER", "SETSLOT", m.slot, "NODE", id)
	}
}

// Cancel leaves the slot where it was. No key must have moved.
func (m *Migration) Cancel(t testing.TB) {
	t.Helper()
	mustDo(t, m.from, "CLUSTER", "SETSLOT", m.slot, "STABLE")
	mustDo(t, m.to, "CLUSTER", "SETSLOT", m.slot, "STABLE")
}

func mustDo(t testing.TB, c Client, command ...any) any {
	t.Helper()
	v, err := c.Do(t.Context(), command...).Result()
	if err != nil {
		t.Fatalf("redistest: %v: %v", command, err)
	}
	return v
}
