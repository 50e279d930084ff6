package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
)

// squeezeFor outlasts the clients by more than the 2 s for which a finished job is spared.
const squeezeFor = activeMillis*time.Millisecond + 3*time.Second

// squeezeMemory keeps the maxmemory of each master just above its use, so that hosts evict finished jobs and bursts find Redis full. A run has too
// little data for a fixed limit: the scripts take more than all its jobs.
func (w *world) squeezeMemory() {
	d := newDice(w.seed, "small-memory")
	for deadline := time.Now().Add(squeezeFor); time.Now().Before(deadline) && w.sleep(300*time.Millisecond); {
		for _, node := range w.nodes {
			_ = w.limitMemory(node.Addr(), int64(d.between(91, 99)))
		}
	}
	for _, node := range w.nodes {
		w.insist("lift maxmemory", func() error { return w.limitMemory(node.Addr(), 0) })
	}
}

// limitMemory makes a server that full, or unlimited for 0. A fault may have stopped the server.
func (w *world) limitMemory(address string, percent int64) error {
	ctx, cancel := context.WithTimeout(w.ctx, time.Second)
	defer cancel()
	rdb := redis.NewClient(&redis.Options{Addr: address, MaxRetries: -1, ContextTimeoutEnabled: true})
	defer func() { _ = rdb.Close() }()
	info, err := rdb.InfoMap(ctx, "memory").Result()
	if err != nil {
		return err
	}
	var limit int64
	if used, _ := strconv.ParseInt(info["Memory"]["used_memory"], 10, 64); percent > 0 {
		limit = used * 100 / percent
	}
	return rdb.ConfigSet(ctx, "maxmemory", fmt.Sprint(limit)).Err()
}

// noteEvictions adds to the report whether the small maxmemory had an effect.
func (w *world) noteEvictions() {
	var evicted int64
	for _, q := range w.all(anyJobQueue) {
		if info, err := w.broker.Queue(w.ctx, q.name); err == nil {
			evicted += info.FinishedJobs.EvictedEarly["maxmemory"]
		}
	}
	w.remark += fmt.Sprintf(" (%d jobs evicted for memory)", evicted)
}

// isShortOfMemory reports whether Redis may be nearly full at some time.
func (p *plan) isShortOfMemory() bool { return p.has["small-memory"] || p.has["fill-redis"] }
