package reclaim

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/system/sleep"
)

// Levels, in percent of maxmemory.
const (
	startPercent  = 90 // a host begins to evict
	targetPercent = 85 // eviction stops
	roomyPercent  = 95 // below this, a rejected call is repeated without waiting for more jobs to become evictable
	retryPercent  = 10 // the target sinks by this with each further rejection: a large call needs room for its own arguments
	blindPercent  = 10 // of the history goes per rejection, if Redis does not report its memory
)

// Pauses between two checks by a host.
const (
	checkEvery          = 500 * time.Millisecond // so that each pass of maintenance has one
	checkUnlimitedEvery = 10 * time.Second       // while no node has a maxmemory
)

// After a search that found nothing to evict, rejected calls fail at once for so many times its duration. Otherwise each of them would
// read every job queue.
const pauseFactor = 20

// minWait lets several jobs become evictable together.
const minWait = 20 * time.Millisecond

// Reclaimer evicts the finished jobs of one namespace. It is a maintain.NamespaceTask.
type Reclaimer struct {
	conn      *conn.Client
	dir       *catalog.Directory
	nextCheck atomic.Int64 // Unix milliseconds
	nodes     sync.Map     // address, "" outside a Cluster → *node
}

// node lets one goroutine at a time evict on a server.
type node struct {
	lock        chan struct{} // capacity 1; guards futileUntil
	futileUntil time.Time
	successes   atomic.Int64 // how often MakeRoom has made room
}

// New returns a Reclaimer that is due at once.
func New(conn *conn.Client, dir *catalog.Directory) *Reclaimer {
	return &Reclaimer{conn: conn, dir: dir}
}

// Due implements maintain.NamespaceTask.
func (r *Reclaimer) Due() bool { return time.Now().UnixMilli() >= r.nextCheck.Load() }

// Run implements maintain.NamespaceTask. It evicts on each node that is nearly full; one that fails delays no other.
func (r *Reclaimer) Run(ctx context.Context) error {
	byNode := r.jobQueues(ctx)
	var anyLimit atomic.Bool
	var nodes errgroup.Group
	for address, prefixes := range byNode {
		nodes.Go(func() error {
			ctx, cancel := context.WithTimeout(ctx, server.LookTimeout)
			defer cancel()
			memory, _, err := r.conn.NodeMemory(ctx, prefixes[0])
			if err != nil || memory.Limit > 0 {
				anyLimit.Store(true)
			}
			if memory.Limit > 0 && memory.Used > percentOf(memory.Limit, startPercent) {
				err = r.node(address).exclusively(ctx, func() error {
					_, err := r.evictDownTo(ctx, prefixes, targetPercent)
					return err
				})
			}
			if errors.Is(err, context.DeadlineExceeded) { // the next run continues
				return nil
			}
			return err
		})
	}
	failed := nodes.Wait()
	pause := checkEvery
	if len(byNode) > 0 && !anyLimit.Load() {
		pause = checkUnlimitedEvery
	}
	r.nextCheck.Store(time.Now().Add(pause).UnixMilli())
	return failed
}

// MakeRoom implements conn.Client.MakeRoom. If only jobs that have just finished can make room, it waits until they may be evicted.
func (r *Reclaimer) MakeRoom(ctx context.Context, key string, rejections int) (tryAgain bool) {
	if _, err := r.dir.QueueNames(ctx); err != nil || ctx.Err() != nil { // it loads the definitions
		return false
	}
	address := r.conn.HomeOf(ctx, key)
	prefixes, n := r.jobQueues(ctx)[address], r.node(address)
	if len(prefixes) == 0 {
		return false
	}
	successes := n.successes.Load()
	err := n.exclusively(ctx, func() (err error) {
		if tryAgain = n.successes.Load() > successes; tryAgain || time.Now().Before(n.futileUntil) {
			return nil // another call has done it meanwhile, or has just failed
		}
		began := time.Now()
		if tryAgain, err = r.awaitRoom(ctx, prefixes, targetPercent-int64(rejections-1)*retryPercent); tryAgain {
			n.successes.Add(1)
		} else if err == nil {
			n.futileUntil = time.Now().Add(min(pauseFactor*time.Since(began), time.Second))
		}
		return err
	})
	// After any other error the caller reports that Redis is full, which is more useful.
	return tryAgain || errors.Is(err, context.DeadlineExceeded)
}

// awaitRoom evicts, and waits for more jobs to become evictable as long as that helps. It reports whether Redis is below its limit.
func (r *Reclaimer) awaitRoom(ctx context.Context, prefixes []string, percent int64) (bool, error) {
	for {
		result, err := r.evictDownTo(ctx, prefixes, percent)
		if err != nil || result.moreIn == 0 {
			return result.hasRoom, err
		}
		if !sleep.For(ctx, max(result.moreIn, minWait)) {
			return false, ctx.Err()
		}
	}
}

// jobQueues returns the key prefixes of the job queues, by node.
func (r *Reclaimer) jobQueues(ctx context.Context) map[string][]string {
	queues := r.dir.Now().QueuesWith(func(q *broker.QueueSettings) bool { return q.Jobs.On() })
	if len(queues) == 0 {
		return nil
	}
	return r.conn.ByNode(ctx, r.conn.Keys().Prefixes(queues))
}

func (r *Reclaimer) node(address string) *node {
	stored, _ := r.nodes.LoadOrStore(address, &node{lock: make(chan struct{}, 1)})
	return stored.(*node)
}

func (n *node) exclusively(ctx context.Context, do func() error) error {
	select {
	case n.lock <- struct{}{}:
		defer func() { <-n.lock }()
		return do()
	case <-ctx.Done():
		return ctx.Err()
	}
}

type outcome struct {
	hasRoom bool
	moreIn  time.Duration // when more jobs may be evicted, if it is worth waiting for them; otherwise 0
}

// evictDownTo evicts until the node of the queues uses that share of maxmemory, or no job may be evicted. It reads the memory after the
// lists of jobs, and evicts up to a time rather than an amount, so that several hosts together evict no more than one would.
func (r *Reclaimer) evictDownTo(ctx context.Context, prefixes []string, percent int64) (outcome, error) {
	h := history{}
	if err := h.evict(ctx, r.conn, prefixes, 0); err != nil {
		return outcome{}, err
	}
	before := h.bytes()
	for {
		memory, known, err := r.conn.NodeMemory(ctx, prefixes[0])
		if err != nil {
			return outcome{}, err
		}
		excess, hasRoom := memory.Used-percentOf(memory.Limit, percent), memory.Used < memory.Limit
		if !known {
			excess, hasRoom = h.bytes()-percentOf(before, 100-blindPercent), h.bytes() < before
		} else if memory.Limit == 0 { // it was lifted meanwhile
			return outcome{hasRoom: true}, nil
		}
		until, oldest := h.nextToYield(excess)
		if len(oldest) == 0 {
			goal := memory.Limit
			if hasRoom {
				goal = percentOf(memory.Limit, roomyPercent)
			}
			isWorthWaiting := known && memory.Used >= goal && memory.Used-h.bytes() < goal || !known && !hasRoom
			if isWorthWaiting {
				return outcome{hasRoom, h.nextEvictable()}, nil
			}
			return outcome{hasRoom: hasRoom}, nil
		}
		if err := h.evict(ctx, r.conn, oldest, until); err != nil {
			return outcome{}, err
		}
	}
}

func percentOf(bytes, percent int64) int64 { return bytes * percent / 100 }
