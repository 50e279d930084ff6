package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

const (
	batchTick   = 250 * time.Millisecond
	longestLoad = time.Second
)

// batchHost joins the lifecycle with real readers, on one fake clock.
type batchHost struct {
	*fakeHost
	t         *testing.T
	random    *rand.Rand
	broker    *redisbroker.Broker
	clock     atomic.Int64
	wait      time.Duration
	customers []*customer
}

// customer is a template's plugin and its queue.
type customer struct {
	name       string
	deployment Deployed
	sentAt     map[string]time.Time // of the messages that have not run

	reader    model.Reader // nil unless the plugin receives
	loadEnds  time.Time    // zero: no load
	activeAt  time.Time    // of its last activation
	gatherEnd time.Time    // zero: the reader holds no message
	isWoken   bool
	isHurried bool
	units     int64
}

func (h *batchHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *batchHost) perform(name string, a Action) {
	c := h.customers[slices.IndexFunc(h.customers, func(c *customer) bool { return c.name == name })]
	switch a {
	case BeginLoad:
		c.loadEnds = h.now.Add(time.Duration(h.random.Int64N(int64(longestLoad))))
	case CancelLoad:
		c.loadEnds = time.Time{}
	case Activate:
		reader, err := h.broker.OpenReader(h.t.Context(), name, model.ReaderOptions{Slots: 1, Lease: model.MaxLease})
		h.must(err)
		c.reader, c.isWoken, c.activeAt = reader, true, h.now
	case EndBatchWait:
		c.isHurried, c.isWoken = true, true
	case Pause:
		h.closeReader(c)
	case Unload:
		c.units = 0
	}
}

func (h *batchHost) closeReader(c *customer) {
	if c.reader != nil {
		_, err := c.reader.Turn(h.t.Context(), model.TurnRequest{})
		h.must(err)
		h.must(c.reader.Close(h.t.Context()))
	}
	c.reader, c.gatherEnd, c.isHurried = nil, time.Time{}, false
}

func (h *batchHost) restart() {
	for _, c := range h.customers {
		h.closeReader(c)
		c.loadEnds, c.units = time.Time{}, 0
	}
	h.names, h.plugins, h.queue = nil, nil, Queue{Room: h.queue.Room}
}

// receive makes turns as a delivery does. A message must run when its wait is over, or else as soon as its plugin is loaded.
func (h *batchHost) receive(c *customer) {
	req := model.TurnRequest{Free: []int{0}, Empty: 1, Top: 100, Batch: true}
	for c.isWoken || !c.gatherEnd.IsZero() && !h.now.Before(c.gatherEnd) {
		req.BatchWait = h.wait
		if c.isHurried {
			req.BatchWait = 0
		}
		reply, err := c.reader.Turn(h.t.Context(), req)
		h.must(err)
		req.Settle, c.gatherEnd, c.isHurried, c.isWoken = nil, time.Time{}, false, reply.Again || len(reply.Units) > 0
		if reply.Gathered > 0 {
			c.gatherEnd = h.now.Add(reply.BatchWait)
		}
		for _, u := range reply.Units {
			req.Settle, c.units = append(req.Settle, model.Settlement{Unit: u}), c.units+1
			for _, m := range u.Messages {
				delete(c.sentAt, m.MessageID)
			}
		}
	}
	for id, sentAt := range c.sentAt {
		if h.now.Sub(sentAt) >= h.wait {
			h.t.Fatalf("%s has been active for %v, and %s still waits for others after %v", c.name, h.now.Sub(c.activeAt), id, h.now.Sub(sentAt))
		}
	}
}

func (h *batchHost) tick() {
	h.now = h.now.Add(batchTick)
	h.clock.Store(h.now.UnixMilli())
	for _, c := range h.customers {
		p := h.plugin(c.name)
		if p.status.State == Idle && len(c.sentAt) > 0 {
			h.step(c.name, Wanted{HasWork: true})
			h.step(c.name, c.deployment)
		}
		if !c.loadEnds.IsZero() && !h.now.Before(c.loadEnds) {
			c.loadEnds = time.Time{}
			h.step(c.name, Loaded{Started: p.load.Digest})
		}
		if c.reader != nil {
			h.receive(c)
		}
		h.step(c.name, Observed{IsGathering: !c.gatherEnd.IsZero(), IsDrained: c.reader == nil, Units: c.units})
	}
	h.serveQueue()
}

func (h *batchHost) disturb(n int) {
	c := h.customers[h.random.IntN(len(h.customers))]
	switch h.random.IntN(10) {
	case 0:
		c.deployment.Stable.Digest = fmt.Sprint("v", n)
		h.step(c.name, c.deployment)
	case 1, 2:
		h.step(c.name, Dismissed{})
	case 3:
		h.room = []int{-10, 15, 40, 1000}[h.random.IntN(4)]
	case 4:
		h.restart()
	default:
		id := fmt.Sprint("m", n)
		_, err := h.broker.Send(h.t.Context(), c.name, broker.Outgoing{MessageID: id})
		h.must(err)
		c.sentAt[id], c.isWoken = h.now, true
	}
}

// checkDeadline gives each message its wait and one load, which includes the loads that are queued ahead of it. Only a later disturbance
// can ask for a second load.
func (h *batchHost) checkDeadline(disturbedAt time.Time) {
	load := time.Duration(len(h.customers)) * (longestLoad + 4*batchTick)
	for _, c := range h.customers {
		for id, sentAt := range c.sentAt {
			if h.now.Sub(sentAt) > h.wait+load && h.now.Sub(disturbedAt) > load {
				h.t.Fatalf("%s of %s has not run after %v: %+v", id, c.name, h.now.Sub(sentAt), *h.plugin(c.name))
			}
		}
	}
}

func TestAMessageRunsWithinItsBatchWaitAndOneLoad(t *testing.T) {
	t.Parallel()
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			h := &batchHost{fakeHost: newFakeHost(25), t: t, random: rand.New(rand.NewPCG(seed, 0))}
			h.now, h.onAction, h.wait = time.Now().Truncate(time.Second), h.perform, []time.Duration{3 * time.Second, 15 * time.Second, 3 * time.Minute}[seed%3]
			h.clock.Store(h.now.UnixMilli())
			var err error
			h.broker, err = redisbroker.Open(t.Context(), redisbroker.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t), Now: h.clock.Load})
			h.must(err)
			defer func() { h.must(h.broker.Close()) }()
			var definitions broker.Definitions
			for n := range 5 {
				c := &customer{name: fmt.Sprint("t", n), sentAt: map[string]time.Time{}, deployment: Deployed{Stable: Version{Digest: "v"}, Bytes: 10, IsStored: true}}
				h.customers, definitions.Queues = append(h.customers, c), append(definitions.Queues, broker.DefaultQueue(c.name, false))
			}
			_, err = h.broker.Apply(t.Context(), definitions, false)
			h.must(err)
			for n := range 80 {
				h.disturb(n)
				disturbedAt, calm := h.now, time.Duration(h.random.IntN(12))*batchTick
				if n%20 == 19 {
					calm = h.wait + time.Minute
				}
				for h.now.Sub(disturbedAt) < calm {
					h.tick()
					h.checkDeadline(disturbedAt)
				}
			}
		})
	}
}

func TestMain(m *testing.M) { redistest.Main(m) }
