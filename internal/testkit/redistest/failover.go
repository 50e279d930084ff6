package redistest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// Succeed makes a replica the master, with all that its master did in the last lag unknown to it. With cluster it takes over its
// master's slots, else it only stops following.
func (s *Server) Succeed(t testing.TB, lag time.Duration, cluster bool) {
	t.Helper()
	promote := []any{"REPLICAOF", "NO", "ONE"}
	if cluster {
		promote = []any{"CLUSTER", "FAILOVER", "TAKEOVER"}
	}
	// The second command of a pipeline runs before anything else is read: what came in while the first one slept is never applied.
	pipe := s.Client(t).Pipeline()
	pipe.Do(t.Context(), "DEBUG", "SLEEP", fmt.Sprintf("%.3f", lag.Seconds()))
	pipe.Do(t.Context(), promote...)
	if _, err := pipe.Exec(t.Context()); err != nil {
		t.Fatalf("redistest: failover: %v", err)
	}
}

// ReplaceWith kills the server, promotes its replica and moves that to the server's port, as a failover behind a virtual address does.
// From then on s is the promoted process, with its files. Do not use replica again.
func (s *Server) ReplaceWith(t testing.TB, replica *Server) {
	t.Helper()
	s.proc.stop()
	c := replica.Client(t).(*redis.Client).Conn() // it outlasts the change of port
	defer func() { _ = c.Close() }()
	if err := c.Do(t.Context(), "REPLICAOF", "NO", "ONE").Err(); err != nil {
		t.Fatalf("redistest: failover: %v", err)
	}
	if err := c.ConfigSet(t.Context(), "port", fmt.Sprint(s.proc.port)).Err(); err != nil {
		t.Fatalf("redistest: failover: %v", err)
	}
	s.proc.mu.Lock()
	defer s.proc.mu.Unlock()
	s.proc.dir, s.proc.cmd, s.proc.exited = replica.proc.dir, replica.proc.cmd, replica.proc.exited
}

// History is what a [Persistent] server has written down: for a test that asks whether something was ever there.
func (s *Server) History(t testing.TB) History {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(s.Dir(), "appendonlydir", "*.aof"))
	if err != nil || len(files) == 0 {
		t.Fatalf("redistest: the server is not persistent: %v", err)
	}
	var h History
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil && !os.IsNotExist(err) { // a rewrite deletes the old file
			t.Fatalf("redistest: %v", err)
		}
		h = append(h, text...)
	}
	return h
}

// History is the text of a server's append-only files.
type History []byte

// Has reports whether text was ever written.
func (h History) Has(text string) bool { return bytes.Contains(h, []byte(text)) }

// AddReplica runs a node that follows node i for the rest of the test, and returns when it does.
func (c *Cluster) AddReplica(t testing.TB, i int, opts ...Option) *Server {
	t.Helper()
	r := c.meet(t, opts...)
	client, ctx := r.Client(t), t.Context()
	master, err := c.Nodes[i].Client(t).Do(ctx, "CLUSTER", "MYID").Text()
	if err != nil {
		t.Fatalf("redistest: %v", err)
	}
	Eventually(t, "the replica knows its master", func() bool {
		return client.Do(ctx, "CLUSTER", "REPLICATE", master).Err() == nil
	})
	r.AwaitReplica(t)
	c.replicas = append(c.replicas, r)
	c.awaitAcquaintance(t, r)
	return r
}

// AddEmptyMaster adds a master without slots, as before a resharding.
func (c *Cluster) AddEmptyMaster(t testing.TB) *Server {
	t.Helper()
	r := c.meet(t)
	for _, node := range c.Nodes {
		client := node.Client(t)
		Eventually(t, "every node to know the new master", func() bool {
			nodes := client.ClusterNodes(t.Context()).Val()
			return strings.Contains(nodes, r.Addr()) && !strings.Contains(nodes, "handshake")
		})
	}
	return r
}

// meet starts a node and introduces it to the Cluster.
func (c *Cluster) meet(t testing.TB, opts ...Option) *Server {
	t.Helper()
	bus, err := FreePort()
	if err != nil {
		t.Fatalf("redistest: bus port: %v", err)
	}
	r := Start(t, append([]Option{
		Config("cluster-enabled yes"), Config(fmt.Sprintf("cluster-port %d", bus)), Config("cluster-node-timeout 2000"),
		Config("cluster-replica-no-failover yes"),
	}, opts...)...)
	client, ctx := r.Client(t), t.Context()
	first := 0
	for _, line := range c.Nodes[0].proc.opts.lines {
		_, _ = fmt.Sscanf(line, "cluster-port %d", &first)
	}
	if err := client.Do(ctx, "CLUSTER", "MEET", "127.0.0.1", c.Nodes[0].proc.port, first).Err(); err != nil {
		t.Fatalf("redistest: %v", err)
	}
	return r
}
