package server

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// Ping checks that the server responds. On a Cluster one master is enough, since the other masters' queues keep working while one is down.
func (s *Server) Ping(ctx context.Context) error { return s.Fault("ping", s.ping(ctx)) }

// ping is Ping with go-redis's raw error.
func (s *Server) ping(ctx context.Context) error {
	return s.anyMaster(ctx, func(c redis.Cmdable) error { return c.Ping(ctx).Err() })
}

// writeProbe is a script that Redis treats as a write, because of its shebang, and that any master of a Cluster can run.
const writeProbe = "#!lua flags=allow-oom\nreturn 1"

// CheckWritable is Ping for writes; it changes nothing. A server at maxmemory passes, because hosts still drain its queues.
func (s *Server) CheckWritable(ctx context.Context) error {
	return s.Fault("write check", s.anyMaster(ctx, func(c redis.Cmdable) error {
		if s.cluster {
			if err := c.Eval(ctx, writeProbe, nil).Err(); failureOf(err) != refusedForUs { // otherwise the server requires scripts to have a key
				return err
			}
		}
		return s.rdb.Del(ctx, guardKey(s.ns.Key("version"))).Err()
	}))
}

// anyMaster returns nil if check succeeds on the server, or on at least one master of a Cluster.
func (s *Server) anyMaster(ctx context.Context, check func(redis.Cmdable) error) error {
	cc, ok := s.rdb.(*redis.ClusterClient)
	if !ok {
		return check(s.rdb)
	}
	var answered atomic.Bool
	err := probeMasters(ctx, cc, func(c *redis.Client) error {
		err := check(c)
		if err == nil {
			answered.Store(true)
		}
		return err
	})
	if answered.Load() {
		return nil
	}
	if err == nil {
		err = errors.New("the Cluster has no master")
	}
	return err
}

// Masters says of each master of a Cluster whether it answers and accepts writes. It returns nil for any other server.
func (s *Server) Masters(ctx context.Context) map[string]bool {
	cc, ok := s.rdb.(*redis.ClusterClient)
	if !ok {
		return nil
	}
	var mu sync.Mutex // guards up
	up := map[string]bool{}
	_ = probeMasters(ctx, cc, func(c *redis.Client) error { // without a topology there is no master to name
		err := c.Eval(ctx, writeProbe, nil).Err()
		// CLUSTERDOWN is the fault of another master, and some servers reject a script without a key.
		healthy := !Infrastructure(err) || HasCode(err, "CLUSTERDOWN")
		mu.Lock()
		defer mu.Unlock()
		up[c.Options().Addr] = healthy
		return nil
	})
	return up
}

// probeMasters calls probe for all masters at once. go-redis first reloads the topology from a random node. That gets only half of the
// time, or one frozen node would make all look dead.
func probeMasters(ctx context.Context, cc *redis.ClusterClient, probe func(*redis.Client) error) error {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(deadline)/2)
		defer cancel()
	}
	return cc.ForEachMaster(ctx, func(_ context.Context, c *redis.Client) error { return probe(c) })
}
