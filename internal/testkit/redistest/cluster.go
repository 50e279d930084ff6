package redistest

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
)

// masters is the smallest cluster that Redis calls one.
const masters = 3

// slots is the number of hash slots of a Redis Cluster.
const slots = 16384

// Cluster is a Redis Cluster of three masters without replicas on loopback. Its
// nodes can be killed, paused and restarted one by one.
type Cluster struct {
	Nodes    []*Server
	replicas []*Server // that AddReplica made
}

// StartCluster runs a cluster for the rest of the test and returns when every
// node says that it is usable.
func StartCluster(t testing.TB, opts ...Option) *Cluster {
	t.Helper()
	c := startNodes(t, opts)
	c.form(t, func(slot int) int { return ((slot+1)*masters - 1) / slots })
	return c
}

// startNodes runs masters that have no slots and do not know each other yet.
func startNodes(t testing.TB, opts []Option) *Cluster {
	t.Helper()
	c := &Cluster{}
	for range masters {
		bus, err := FreePort()
		if err != nil {
			t.Fatalf("redistest: bus port: %v", err)
		}
		c.Nodes = append(c.Nodes, Start(t, append([]Option{
			Config("cluster-enabled yes"),
			Config(fmt.Sprintf("cluster-port %d", bus)),
			Config("cluster-node-timeout 2000"),
		}, opts...)...))
	}
	return c
}

// form joins the nodes into a cluster. owner returns the index of the master for each slot.
func (c *Cluster) form(t testing.TB, owner func(slot int) int) {
	t.Helper()
	var shares [masters][]int
	for slot := range slots {
		shares[owner(slot)] = append(shares[owner(slot)], slot)
	}
	for i, node := range c.Nodes {
		if err := c.join(t.Context(), node.Client(t), i, shares[i]); err != nil {
			t.Fatalf("redistest: cluster node %d: %v", i, err)
		}
	}
	c.AwaitUsable(t)
}

// join gives node i its share of the slots and introduces it to the first one.
func (c *Cluster) join(ctx context.Context, node Client, i int, share []int) error {
	// Without an epoch of their own the nodes would settle it among themselves,
	// one gossip round after the other.
	if err := node.Do(ctx, "CLUSTER", "SET-CONFIG-EPOCH", i+1).Err(); err != nil {
		return err
	}
	if err := node.ClusterAddSlots(ctx, share...).Err(); err != nil {
		return err
	}
	if i == 0 {
		return nil
	}
	bus := 0
	for _, line := range c.Nodes[0].proc.opts.lines {
		_, _ = fmt.Sscanf(line, "cluster-port %d", &bus)
	}
	return node.Do(ctx, "CLUSTER", "MEET", "127.0.0.1", c.Nodes[0].proc.port, bus).Err()
}

// AwaitUsable waits until every node calls the cluster usable and knows all
// slots. A new cluster, and one whose node restarted, is not at once.
func (c *Cluster) AwaitUsable(t testing.TB) {
	t.Helper()
	for _, node := range c.Nodes {
		client := node.Client(t)
		Eventually(t, "cluster_state:ok on "+node.Addr(), func() bool {
			info, err := client.ClusterInfo(t.Context()).Result()
			return err == nil &&
				strings.Contains(info, "cluster_state:ok") &&
				strings.Contains(info, fmt.Sprintf("cluster_slots_ok:%d", slots)) &&
				strings.Contains(info, fmt.Sprintf("cluster_size:%d", masters))
		})
	}
}

// awaitAcquaintance waits until a new node and each other one know one another. A node ignores the takeover of one that it does not know, and hears of that
// one only from those that do: if these die first, the cluster stays split.
func (c *Cluster) awaitAcquaintance(t testing.TB, newcomer *Server) {
	t.Helper()
	for _, old := range slices.Concat(c.Nodes, c.replicas) {
		for _, pair := range [][2]*Server{{old, newcomer}, {newcomer, old}} {
			client := pair[0].Client(t)
			Eventually(t, pair[0].Addr()+" to know "+pair[1].Addr(), func() bool {
				nodes, err := client.ClusterNodes(t.Context()).Result()
				return err == nil && strings.Contains(nodes, pair[1].Addr()+"@") && !strings.Contains(nodes, "handshake") && !strings.Contains(nodes, "disconnected")
			})
		}
	}
}

// Addrs are the nodes' addresses.
func (c *Cluster) Addrs() []string {
	addrs := make([]string, len(c.Nodes))
	for i, node := range c.Nodes {
		addrs[i] = node.Addr()
	}
	return addrs
}

// URL names every node, in the form that redis.ParseClusterURL reads.
func (c *Cluster) URL() string {
	return c.Nodes[0].URL() + "?addr=" + strings.Join(c.Addrs()[1:], "&addr=")
}

// Client connects to the cluster and closes with the test. It follows
// redirections, as every cluster client must, and retries nothing else.
func (c *Cluster) Client(t testing.TB) Client {
	t.Helper()
	one := clientOptions("", c.Nodes[0].proc.opts.password)
	client := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs:                    c.Addrs(),
		Password:                 one.Password,
		MaxRetries:               one.MaxRetries,
		DialerRetries:            one.DialerRetries,
		ContextTimeoutEnabled:    one.ContextTimeoutEnabled,
		MaintNotificationsConfig: one.MaintNotificationsConfig,
	})
	t.Cleanup(func() { _ = client.Close() })
	return client
}
