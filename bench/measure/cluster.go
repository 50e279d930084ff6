package measure

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"
)

const hashSlots = 16384

// Cluster is a private Redis Cluster of masters with equal ranges of hash slots.
type Cluster struct {
	Nodes []*Server
}

// StartCluster starts the masters as [StartServer] does, and waits until each reports the Cluster as usable.
func StartCluster(ctx context.Context, masters int, binary string, settings ...string) (*Cluster, error) {
	c := &Cluster{}
	if err := c.form(ctx, masters, binary, settings); err != nil {
		return nil, errors.Join(fmt.Errorf("start a Cluster: %w", err), c.Stop())
	}
	return c, nil
}

func (c *Cluster) form(ctx context.Context, masters int, binary string, settings []string) error {
	ctx, cancel := context.WithTimeout(ctx, 3*startLimit)
	defer cancel()
	for i := range masters {
		bus, err := freePort()
		if err != nil {
			return err
		}
		node, err := StartServer(ctx, binary, append([]string{"--cluster-enabled", "yes", "--cluster-port", strconv.Itoa(bus)}, settings...)...)
		if err != nil {
			return err
		}
		earlier := c.Nodes
		c.Nodes = append(c.Nodes, node)
		err = errors.Join(
			node.client.Do(ctx, "CLUSTER", "SET-CONFIG-EPOCH", i+1).Err(),
			node.client.ClusterAddSlotsRange(ctx, i*hashSlots/masters, (i+1)*hashSlots/masters-1).Err(),
		)
		ip, port, _ := net.SplitHostPort(node.Addr)
		for _, other := range earlier {
			err = errors.Join(err, other.client.Do(ctx, "CLUSTER", "MEET", ip, port, bus).Err())
		}
		if err != nil {
			return err
		}
	}
	return Until(ctx, 20*time.Millisecond, func() error { return c.usable(ctx) })
}

func (c *Cluster) usable(ctx context.Context) error {
	for _, node := range c.Nodes {
		info, err := node.client.ClusterInfo(ctx).Result()
		if err != nil {
			return err
		}
		if !strings.Contains(info, "cluster_state:ok") || !strings.Contains(info, fmt.Sprintf("cluster_slots_ok:%d", hashSlots)) {
			return fmt.Errorf("node %s does not know all slots yet", node.Addr)
		}
	}
	return nil
}

// URL names all masters.
func (c *Cluster) URL() string {
	addrs := make([]string, len(c.Nodes))
	for i, node := range c.Nodes {
		addrs[i] = node.Addr
	}
	return "redis-cluster://" + strings.Join(addrs, ",")
}

// ServerCPU implements [Backend].
func (c *Cluster) ServerCPU(ctx context.Context) (used []time.Duration, err error) {
	used = make([]time.Duration, len(c.Nodes))
	for i, node := range c.Nodes {
		if used[i], err = node.CPU(ctx); err != nil {
			return nil, err
		}
	}
	return used, nil
}

// Sync implements [Backend].
func (c *Cluster) Sync() (err error) {
	for _, node := range c.Nodes {
		err = errors.Join(err, node.Sync())
	}
	return err
}

// Stop ends all masters.
func (c *Cluster) Stop() (err error) {
	for _, node := range c.Nodes {
		err = errors.Join(err, node.Stop())
	}
	return err
}
