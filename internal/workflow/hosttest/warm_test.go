package hosttest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

func spoiledHost(t *testing.T, source, definitions, keys string) *rig {
	x := newRig(t)
	x.config = fmt.Sprintf("%s\nhost: {cache: %q}\nplugins: [{name: p, queue: in, source: %q, %s}]", definitions, compiled.Dir(), source, keys)
	x.host()
	return x
}

func TestWarmInstances(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	checkWarmInstances(t, compiled.PluginFile(t, "../testdata/spoiled"))
}

func checkWarmInstances(t *testing.T, source string) {
	const service = "\nservices: [{name: s, queue: in, contracts: [DEFAULT]}]"
	for name, definitions := range map[string]string{
		"two deliveries": "queues: [{name: in, max_delivery_count: 2, retry: {initial: 1ms}}]",
		"a service":      "queues: [{name: in}]" + service,
		"two rollbacks":  "queues: [{name: in, poison_message_handling: {status: on, rollbacks: 2}}]" + service,
		"scope queue":    "queues: [{name: in, poison_message_handling: {status: on, scope: queue, rollbacks: 3}}]" + service,
	} {
		t.Run("a spoiled variable and "+name, func(t *testing.T) {
			x := spoiledHost(t, source, definitions, "instances: warm")
			messages := make([]broker.Outgoing, 60)
			messages[0].Body = []byte("spoil")
			_, err := x.Send(x.ctx, "in", messages...)
			x.check(err)
			x.eventually("every message to complete", func() bool {
				q, err := x.Queue(x.ctx, "in")
				if err != nil || q.Status != broker.QueueActive || q.Counts.DeadLetter > 0 {
					t.Fatalf("the queue is %s with %+v: %v", q.Status, q.Counts, err)
				}
				return q.Counts.Total == 0
			})
			x.eventually("the failure's log line", func() bool { return strings.Contains(x.logged(), "spoiled") })
		})
	}
	t.Run("steps", func(t *testing.T) {
		x := spoiledHost(t, source, "queues: [{name: in, jobs: {}, retry: {initial: 1ms}}]", "instances: warm, max_queue_readers: 1")
		run := func(id, messageType, want string) {
			_, err := x.Send(x.ctx, "in", broker.Outgoing{MessageID: id, Type: messageType})
			x.check(err)
			x.await(id, want)
		}
		run("first", "waiter", "waiting")
		run("second", "waiter", "waiting")
		run("flaky", "flaky", "completed: 1") // its function's variables start anew
		finish(x, "first", "completed: 2")    // neither a replay nor a new instance
		run("limited", "limited", `completed: "done"`)
		run("fatal", "fatal", `completed: "done"`)
	})
}

func TestAPluginSaysWhenStartsTakeItsTime(t *testing.T) {
	tier.Slow(t)
	x := spoiledHost(t, compiled.PluginFile(t, "../testdata/spoiled"), "queues: [{name: in, retry: {initial: 1ms}}]", "max_queue_readers: 1")
	_, err := x.Send(x.ctx, "in", slices.Repeat([]broker.Outgoing{{Body: []byte("spoil")}}, 200)...)
	x.check(err)
	x.eventually("the warning", func() bool {
		detail, err := admin.New(x.client).Plugin(x.ctx, api.PluginRequest{Plugin: "p"})
		x.check(err)
		return strings.Contains(fmt.Sprint(detail.Warnings), `Set "instances: warm"`)
	})
}
