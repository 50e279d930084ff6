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
)

// Names of the workloads on a Cluster, and of their baseline on a single server.
const (
	ParleyCluster1    = "parley-cluster-1-host"
	ParleyCluster2    = "parley-cluster-2-hosts"
	ParleyCluster4    = "parley-cluster-4-hosts"
	ParleyClusterSend = "parley-cluster-send"
	ParleyOneServer   = "parley-one-server-1-host"
)

const (
	clusterMasters = 3
	clusterQueues  = 64
	clusterBatch   = 100 // messages per send
	// clusterShare gives each queue enough messages for prefetch to ramp up.
	clusterShare = 4
)

// ScaleOut returns the workloads that start a Cluster or a single server of their own from this redis-server with these settings.
func ScaleOut(messages int, guests *Guests, binary string, settings ...string) []measure.Workload {
	work := func(name string, masters, hosts int, does string) measure.Workload {
		where := fmt.Sprintf("a Cluster with %d masters", masters)
		if masters == 1 {
			where = "a single server"
		}
		return measure.Workload{
			Name: name, Kind: measure.Rate, Count: max(share(messages, clusterShare)/clusterQueues, 1) * clusterQueues,
			Does: fmt.Sprintf("plain messages on %d queues of %s; %s", clusterQueues, where, does),
			Open: func(ctx context.Context, _ string) (measure.Side, error) {
				if measure.HasRoundTrip(ctx) {
					return nil, fmt.Errorf("%w: the nodes of a Cluster announce their own addresses, so -rtt cannot delay them", measure.ErrNotRun)
				}
				c, err := startMasters(ctx, masters, binary, settings)
				if err != nil {
					return nil, err
				}
				if err := c.connect(ctx, guests, hosts); err != nil {
					return nil, errors.Join(err, c.Close())
				}
				return c, nil
			},
		}
	}
	drain := func(name string, masters, hosts int) measure.Workload {
		return work(name, masters, hosts, fmt.Sprintf("%d hosts, one process each, with a Go plugin on every queue; "+
			"max_queue_readers is %d, shared by the hosts", hosts, parleySlots))
	}
	return []measure.Workload{
		drain(ParleyCluster1, clusterMasters, 1), drain(ParleyCluster2, clusterMasters, 2), drain(ParleyCluster4, clusterMasters, 4),
		drain(ParleyOneServer, 1, 1),
		work(ParleyClusterSend, clusterMasters, 0, fmt.Sprintf("1 goroutine, Send of %d messages per call, to the queues in turn", clusterBatch)),
	}
}

// startMasters starts a Cluster or, for one master, a server that is not in cluster mode.
func startMasters(ctx context.Context, masters int, binary string, settings []string) (*parleyCluster, error) {
	if masters == 1 {
		server, err := measure.StartServer(ctx, binary, settings...)
		if err != nil {
			return nil, err
		}
		return &parleyCluster{Backend: server, servers: []*measure.Server{server}, stop: server.Stop, url: "redis://" + server.Addr}, nil
	}
	cluster, err := measure.StartCluster(ctx, masters, binary, settings...)
	if err != nil {
		return nil, err
	}
	return &parleyCluster{Backend: cluster, servers: cluster.Nodes, stop: cluster.Stop, url: cluster.URL()}, nil
}

// parleyCluster times how hosts drain the queues or, without hosts, how the sender fills them.
type parleyCluster struct {
	measure.Backend
	servers  []*measure.Server
	stop     func() error
	url      string
	sender   *parley
	hosts    []clusterHost
	queues   []string
	perQueue int
}

// clusterHost is a host in this process or in one of its own.
type clusterHost interface {
	start() error
	halt() error
	settled() (int, error)
	Close() error
}

func clusterQueueNames() (names []string) {
	for i := range clusterQueues {
		names = append(names, fmt.Sprintf("orders-%d", i))
	}
	return names
}

// connect keeps a single host in this process, where -profiles covers it.
func (c *parleyCluster) connect(ctx context.Context, guests *Guests, hosts int) (err error) {
	c.queues = clusterQueueNames()
	if c.sender, err = clusterClient(ctx, c.url, "sender"); err != nil {
		return err
	}
	if _, err := c.sender.broker.UpgradeFormat(ctx, false); err != nil {
		return err
	}
	for i := range hosts {
		var h clusterHost
		if name := fmt.Sprintf("host-%d", i); hosts == 1 {
			h, err = openClusterHost(ctx, guests, c.url, name)
		} else {
			h, err = startHostProcess(ctx, guests, c.url, name)
		}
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
		p.activate(queue, runner, parleySlots)
	}
	return p, nil
}

// RedisServers implements measure.RedisOwner.
func (c *parleyCluster) RedisServers() []*measure.Server { return c.servers }

// CPU implements measure.Burner.
func (c *parleyCluster) CPU() (time.Duration, error) {
	used, err := measure.ProcessCPU()
	for _, h := range c.hosts {
		if process, ok := h.(*hostProcess); ok {
			status, statusErr := process.do(commandStatus)
			used, err = used+status.CPU, errors.Join(err, statusErr)
		}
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
	return errors.Join(err, c.stop())
}
