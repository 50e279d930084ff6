package main

import (
	"fmt"
	"time"

	"parley/internal/testkit/redistest"
)

// withTopics is the load of the topology scenarios: every kind of message.
var withTopics = shape{sessions: 40, dialogs: 20, topics: 20, perSecond: 600, work: 3 * time.Millisecond}

// topologyFaults are planned changes to which server has the data.
func topologyFaults() []scenario {
	return []scenario{
		{name: "resharding (redis-cli --cluster reshard)", start: startResharding, shape: withTopics, every: 2 * time.Second, fault: reshard},
		{name: "resharding, durable queues", start: startResharding, durable: 1, shape: withTopics, every: 2 * time.Second, fault: reshard},
		{name: "Sentinel failover, stalled replica", start: startSentinel, shape: withTopics, every: 2 * time.Second, fault: failOver},
		{name: "Sentinel failover, stalled replica, durable queues", start: startSentinel, durable: 1, shape: withTopics, every: 2 * time.Second, fault: failOver},
	}
}

func startResharding(w *world) (url string) {
	keys := []string{"{" + namespace + "}"}
	for _, entity := range []string{"in", "home", "done", "news", "news/Subscriptions/all"} {
		keys = append(keys, "{"+namespace+"/"+entity+"}")
	}
	w.resharding = redistest.StartResharding(w.t, keys)
	w.cluster = w.resharding.Cluster
	if w.durable {
		w.cluster.AddReplica(w.t, 0)
		w.cluster.AddReplica(w.t, 1)
	}
	return "redis-cluster://" + addresses(w.cluster)
}

func reshard(w *world, _ int) error { return w.resharding.Reshard(w.t) }

func startSentinel(w *world) (url string) {
	w.failover = redistest.StartSlowFailover(w.t, redistest.Persistent(), redistest.Config("appendfsync no"))
	return w.failover.Sentinel.URL()
}

// oldMasterWatch is how long the old master is watched after a promotion. It must get no write in the last second.
const oldMasterWatch = 5 * time.Second

// failOver makes one planned failover and measures how long clients keep writing to the old master.
func failOver(w *world, i int) error {
	if i > 0 {
		return errNoFault
	}
	// A key that expires is a write in the file too, but no client's.
	if err := w.failover.Master.Client(w.t).Do(w.t.Ctx, "DEBUG", "SET-ACTIVE-EXPIRE", 0).Err(); err != nil {
		return err
	}
	w.failover.Begin(w.t)
	defer w.failover.Stalled.Resume(w.t) // durable queues need a replica of the new master
	var size int64
	var stayed time.Duration
	for promoted := time.Now(); time.Since(promoted) < oldMasterWatch && w.t.Ctx.Err() == nil; w.rest(20 * time.Millisecond) {
		if now := w.failover.Master.Written(w.t); now != size {
			size, stayed = now, time.Since(promoted)
		}
	}
	if stayed > oldMasterWatch-time.Second {
		return fmt.Errorf("clients still write to the old master %.1f s after the promotion", stayed.Seconds())
	}
	w.remark = fmt.Sprintf("last write to the old master: %.1f s after the promotion", stayed.Seconds())
	return nil
}
