package main

import (
	"context"
	"strings"
	"sync/atomic"
	"time"

	"parley/broker"
)

// aim makes signals and cancels meet a fault, which chance alone seldom does. Clients hold their requests until the
// first fault begins, and that waits until most of their jobs are waiting.
type aim struct {
	waiting atomic.Int64    // jobs
	begun   context.Context // done once the first fault has begun
	release context.CancelFunc
}

const aimTimeout = 6 * time.Second

func (p *plan) aimedClients() (count int64) {
	for _, c := range p.clients {
		if c.aimedAt != "" {
			count++
		}
	}
	return count
}

func (w *world) holdRequests(c *client) {
	isOnItsWay := func(j broker.Job) bool {
		return j.Status != broker.JobWaiting || !strings.Contains(j.WaitsFor, c.aimedAt)
	}
	for w.aim.begun.Err() == nil && w.broker.WatchJob(w.aim.begun, c.queue.name, c.name, "", isOnItsWay) != nil {
		w.sleep(200 * time.Millisecond) // its start may still be in the outbox or a forwarding queue
	}
	w.aim.waiting.Add(1)
	<-w.aim.begun.Done()
}

func (w *world) awaitHeldRequests() {
	for deadline := time.Now().Add(aimTimeout); 3*w.aim.waiting.Load() < 2*w.aimedClients(); {
		if time.Now().After(deadline) || !w.sleep(50*time.Millisecond) {
			return
		}
	}
}
