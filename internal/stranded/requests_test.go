package stranded

import (
	"context"
	"testing"
	"time"

	"parley/broker"
)

// conversation is a Store with one conversation between the queues front and stock.
type conversation struct {
	Store
	initiator, target broker.Endpoint
	ofTarget          []broker.Endpoint // the service's own requests
	replier           broker.Direction
}

func (c *conversation) Endpoint(context.Context, string) (broker.Endpoint, error) {
	return c.target, nil
}

func (c *conversation) Endpoints(_ context.Context, queue, _ string, yield func(broker.Endpoint) bool) error {
	for _, e := range append(c.ofTarget, c.initiator, c.target) {
		if e.Queue == queue {
			yield(e)
		}
	}
	return nil
}

func (c *conversation) Defined(context.Context) (broker.Definitions, error) {
	return broker.Definitions{Contracts: []broker.Contract{{Name: "Stock", Messages: map[string]broker.Direction{"ask": broker.ByInitiator, "tell": c.replier}}}}, nil
}

func TestOnlyARequestThatNothingWillAnswerIsStranded(t *testing.T) {
	t.Parallel()
	now := time.Now()
	const stranded = "the service did nothing"
	for name, change := range map[string]func(*conversation){
		stranded:                  func(*conversation) {},
		"it is recent":            func(c *conversation) { c.initiator.UnansweredSince = now.Add(-time.Second) },
		"it was acknowledged":     func(c *conversation) { c.initiator.NextReceive = 1 },
		"it is part of a stream":  func(c *conversation) { c.initiator.NextSend = 4 },
		"it is in transmission":   func(c *conversation) { c.initiator.InTransmission = 1 },
		"the caller has a timer":  func(c *conversation) { c.initiator.TimerDue = now },
		"the contract is one-way": func(c *conversation) { c.replier = broker.ByInitiator },
		"it waits in a backlog":   func(c *conversation) { c.target.Waiting = 1 },
		"the service has a timer": func(c *conversation) { c.target.TimerDue = now },
		"the service has asked another": func(c *conversation) {
			c.ofTarget = []broker.Endpoint{{Handle: "own", Queue: "stock", Group: "g", UnansweredSince: now}}
		},
	} {
		c := conversation{
			initiator: broker.Endpoint{Handle: "i", FarHandle: "t", Queue: "front", Contract: "Stock", NextSend: 1, UnansweredSince: now.Add(-time.Hour)},
			target:    broker.Endpoint{Handle: "t", Queue: "stock", Group: "g", State: broker.StateConversing}, replier: broker.ByTarget,
		}
		change(&c)
		found, err := new(RequestFinder).Find(t.Context(), &c, &broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: "front"}, Open: 1, At: now}, now.Add(time.Hour))
		if err != nil || (found.Count == 1) != (name == stranded) {
			t.Errorf("%s: %+v, %v", name, found, err)
		}
	}
}
