package redisbroker

import (
	"fmt"
	"testing"

	"parley/broker"
)

// Lua orders the keys of a table by their hashes, so the names of the queues must vary.
func TestAJobQueueWithMaxSizeDeliversWhatItsJobsSend(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("shipping", func(q *broker.QueueSettings) { q.Jobs, q.OnDeadLetter, q.MaxSize = broker.DefaultJobs(), "park", 1<<30 })
	for i := range 60 {
		target := fmt.Sprint("target", i*i)
		x.configure(target, func(*broker.QueueSettings) {})
		for _, id := range []string{"first", "second"} {
			x.send("shipping", 1, broker.Outgoing{})
			send := broker.Effect{Kind: broker.EffectSendTo, Queue: target, Message: broker.Outgoing{MessageID: id}}
			x.settle("shipping", x.receive("shipping", broker.ReceiveOptions{}), broker.Settlement{Effects: []broker.Effect{send}})
		}
		x.wantCounts(target, broker.Counts{Ready: 2})
		x.wantOrder(target, "first", "second")
	}
	x.audit()
}
