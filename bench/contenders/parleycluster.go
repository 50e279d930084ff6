package contenders

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"parley/bench/measure"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
)

// Names of the workloads on a Cluster.
const (
	ParleyCluster4    = "parley-cluster-4-hosts"
	ParleyClusterSend = "parley-cluster-send"
)

const (
	clusterMasters = 3
	clusterHosts   = 4
	clusterQueues  = 64
	clusterBatch   = 100 // messages per send
	// clusterShare gives each queue enough messages for prefetch to ramp up.
	clusterShare = 4
)

// ScaleOut returns the workloads that start a Cluster of their own from this redis-server with these settings.
func ScaleOut(messages int, guests *Guests, binary string, settings ...string) []measure.Workload {
	work := func(name string, hosts int, does string) measure.Workload {
		return measure.Workload{
			Name: name, Kind: measure.Rate, Count: max(share(messages, clusterShare)/clusterQueues, 1) * clusterQueues,
			Does: fmt.Sprintf("plain messages on %d queues of a Cluster with %d masters; %s", clusterQueues, clusterMasters, does),
			Open: func(ctx context.Context, _ string) (measure.Side, error) {
				if measure.HasRoundTrip(ctx) {
					return nil, fmt.Errorf("%w: the nodes of a Cluster announce their own addresses, so -rtt cannot delay them", measure.ErrNotRun)
				}
				cluster, err := measure.StartCluster(ctx, clusterMasters, binary, settings...)
				if err != nil {
					return nil, err
				}
				c := &parleyCluster{Backend: cluster, cluster: cluster}
				if err := c.connect(ctx, guests, hosts); err != nil {
					return nil, errors.Join(err, c.Close())
				}
				return c, nil
			},
		}
	}
	return []measure.Workload{
		work(ParleyCluster4, clusterHosts, fmt.Sprintf("%d hosts, one process each, with a Go plugin on every queue; "+
			"max_queue_readers is %d, shared by the hosts", clusterHosts, host.DefaultMaxReaders)),
		work(ParleyClusterSend, 0, fmt.Sprintf("1 goroutine, Send of %d messages per call, to the queues in turn", clusterBatch)),
	}
}

// parleyCluster times how hosts drain the queues or, without hosts, how the sender fills them.
type parleyCluster struct {
	measure.Backend
	cluster  *measure.Cluster
	sender   *parley
	hosts    []*hostProcess
	queues   []string
	perQueue int
}

func clusterQueueNames() (names []string) {
	for i := range clusterQueues {
		names = append(names, fmt.Sprintf("orders-%d", i))
	}
	return names
}

// connect opens the sender, starts the hosts and defines the queues.
func (c *parleyCluster) connect(ctx context.Context, guests *Guests, hosts int) (err error) {
	c.queues = clusterQueueNames()
	if c.sender, err = clusterClient(ctx, c.cluster.URL(), "sender"); err != nil {
		return err
	}
	for i := range hosts {
		h, err := startHostProcess(ctx, guests, c.cluster.URL(), fmt.Sprintf("host-%d", i))
		if err != nil {
			return err
		}
		c.hosts = append(c.hosts, h)
	}
	return c.sender.define(ctx, false, c.queues...)
}

func clusterClient(ctx context.Context, url, name string) (*parley, error) {
	connection, err := redisbroker.Open(ctx, redisbroker.Options{URL: url, ClientName: name})
	if err != nil {
		return nil, err
	}
	return newParley("", connection), nil
}

// openClusterHost returns a host with one plugin on all queues.
func openClusterHost(ctx context.Context, guests *Guests, url, name string) (*parley, error) {
	p, err := clusterClient(ctx, url, name)
	if err != nil {
		return nil, err
	}
	runner, err := guests.load(ctx, guestNoop)
	if err != nil {
		return nil, errors.Join(err, p.Close())
	}
	for _, queue := range clusterQueueNames() {
		p.activate(queue, runner, host.DefaultMaxReaders)
	}
	return p, nil
}

// RedisServers implements measure.RedisOwner.
func (c *parleyCluster) RedisServers() []*measure.Server { return c.cluster.Nodes }

// CPU implements measure.Burner.
func (c *parleyCluster) CPU() (time.Duration, error) {
	used, err := measure.ProcessCPU()
	for _, h := range c.hosts {
		status, statusErr := h.do(commandStatus)
		used, err = used+status.CPU, errors.Join(err, statusErr)
	}
	return used, err
}

// Prepare fills the queues, unless that is what is timed.
func (c *parleyCluster) Prepare(ctx context.Context, n int) error {
	c.perQueue = n / clusterQueues
	if len(c.hosts) == 0 {
		return nil
	}
	return c.fill(ctx)
}

func (c *parleyCluster) fill(ctx context.Context) error {
	batch := make([]broker.Outgoing, clusterBatch)
	for i := range batch {
		batch[i].Body = []byte(measure.Body())
	}
	for sent := 0; sent < c.perQueue; sent += clusterBatch {
		for _, queue := range c.queues {
			if _, err := c.sender.broker.Send(ctx, queue, batch[:min(clusterBatch, c.perQueue-sent)]...); err != nil {
				return err
			}
		}
	}
	return nil
}

// Run implements measure.Side.
func (c *parleyCluster) Run(ctx context.Context) error {
	if len(c.hosts) == 0 {
		return c.fill(ctx)
	}
	var together errgroup.Group
	for _, p := range c.hosts {
		together.Go(p.start)
	}
	if err := together.Wait(); err != nil {
		return err
	}
	return measure.Until(ctx, 20*time.Millisecond, c.drained)
}

// drained fails unless the hosts together have committed each message once.
func (c *parleyCluster) drained() error {
	total := 0
	for _, p := range c.hosts {
		committed, err := p.settled()
		if err != nil {
			return err
		}
		total += committed
	}
	if want := c.perQueue * clusterQueues; total != want {
		return fmt.Errorf("%d attempts committed, want %d", total, want)
	}
	return nil
}

// HandledByHost implements measure.Fleet.
func (c *parleyCluster) HandledByHost() []int {
	handled := make([]int, len(c.hosts))
	for i, p := range c.hosts {
		handled[i], _ = p.settled() // Verify has reported its error
	}
	return handled
}

// Verify implements measure.Side.
func (c *parleyCluster) Verify(ctx context.Context) (err error) {
	for _, p := range c.hosts {
		err = errors.Join(err, p.halt())
	}
	waiting := c.perQueue
	if len(c.hosts) > 0 {
		waiting, err = 0, errors.Join(err, c.drained())
	}
	for _, queue := range c.queues {
		err = errors.Join(err, c.sender.holds(ctx, queue, waiting, 0))
	}
	return err
}

// Close implements measure.Side.
func (c *parleyCluster) Close() (err error) {
	for _, p := range c.hosts {
		err = errors.Join(err, p.Close())
	}
	if c.sender != nil {
		err = errors.Join(err, c.sender.Close())
	}
	return errors.Join(err, c.cluster.Stop())
}
