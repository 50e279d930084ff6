package contenders

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/bench/measure"
	"parley/broker"
)

// parleyDurable sends single messages from many goroutines to a queue that one
// replica confirms.
type parleyDurable struct {
	*parleyAppend
	replica *measure.Server
}

// openParleyDurable starts a second server, which becomes the replica.
func openParleyDurable(ctx context.Context, addr string) (measure.Side, error) {
	p, err := openParley(ctx, addr)
	if err != nil {
		return nil, err
	}
	d := &parleyDurable{parleyAppend: &parleyAppend{parley: p, senders: asynqSenders}}
	if d.replica, err = measure.StartServer(ctx, "redis-server"); err != nil {
		_ = p.Close()
		return nil, err
	}
	return d, nil
}

// Prepare waits until the replica follows, since no send succeeds before.
func (d *parleyDurable) Prepare(ctx context.Context, n int) error {
	d.want = n
	q := broker.DefaultQueue(parleySource, false)
	q.Durable = 1
	if _, err := d.broker.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{q}}, false); err != nil {
		return err
	}
	return follow(ctx, d.replica, d.addr)
}

// follow makes a server the replica of master, and waits until it is in sync.
func follow(ctx context.Context, replica *measure.Server, master string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	host, port, err := net.SplitHostPort(master)
	if err != nil {
		return err
	}
	c := redis.NewClient(&redis.Options{Addr: replica.Addr})
	defer c.Close()
	if err := c.Do(ctx, "REPLICAOF", host, port).Err(); err != nil {
		return err
	}
	return measure.Until(ctx, 10*time.Millisecond, func() error {
		info, err := c.Info(ctx, "replication").Result()
		if err == nil && !strings.Contains(info, "master_link_status:up") {
			err = fmt.Errorf("the replica at %s does not follow yet", replica.Addr)
		}
		return err
	})
}

// Close stops the replica too.
func (d *parleyDurable) Close() error {
	err := d.parleyAppend.Close()
	if stop := d.replica.Stop(); err == nil {
		err = stop
	}
	return err
}
