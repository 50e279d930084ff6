package redisbroker

import (
	"slices"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// A client that is at work goes on when others take the place of every node that its URL names, one after the other.
func TestAClusterClientOutlivesEveryNodeThatItWasToldOf(t *testing.T) {
	tier.Slow(t)
	c := redistest.StartCluster(t)
	fx := clusterFixture(t, c)
	told := c.Addrs()
	takes := func(queue string) {
		t.Helper()
		var err error
		defer func() {
			if err != nil {
				t.Logf("the last answer: %v", err)
				for _, node := range c.Nodes {
					t.Log(node.Client(t).ClusterNodes(t.Context()))
				}
			}
		}()
		redistest.Eventually(t, "a message is taken by "+queue, func() bool {
			_, err = fx.b.Send(t.Context(), queue, broker.Outgoing{MessageID: "m"})
			return err == nil
		})
	}
	var replicas []*redistest.Server
	for i := range c.Nodes {
		replicas = append(replicas, c.AddReplica(t, i))
	}
	last := slices.Index(told, masterOf(t, fx.b, "work"))
	for n := range told {
		i := (last + 1 + n) % len(told) // that of work is the last to go: nobody who was named can tell then who has it
		replicas[i].Succeed(t, 0, true)
		c.Nodes[i].Kill(t)
		c.Nodes[i] = replicas[i]
		c.AwaitUsable(t)
		takes("home")
		takes("work")
	}
	for _, q := range []string{"home", "work"} {
		if now := masterOf(t, fx.b, q); slices.Contains(told, now) {
			t.Errorf("%s is at %s still, one of %s", q, now, strings.Join(told, ", "))
		}
	}
}
