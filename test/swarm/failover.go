package main

import (
	"errors"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/internal/testkit/redistest"
)

// durableCalls succeed on a durable queue only once a replica has them. A settlement succeeds without one.
var durableCalls = []verb{sendMessage, signalJob, cancelJob, forceCancel, misdirect}

// replica follows the only node, over a link that a failover cuts first.
type replica struct {
	*redistest.Server
	link *redistest.Front
}

func (w *world) startReplica() {
	link := redistest.NewFront(w.t, w.nodes[0].Addr())
	follow := redistest.Config("replicaof " + strings.Replace(link.Addr(), ":", " ", 1))
	w.replica = replica{redistest.Start(w.t, append(w.serverOptions(), follow)...), link}
	w.awaitReplication()
}

// awaitReplication returns a recent time before which the replica has all writes.
func (w *world) awaitReplication() (replicated time.Time) {
	c := w.nodes[0].Client(w.t)
	w.insist("wait for the replica", func() error {
		conn := c.(*redis.Client).Conn() // WAIT covers the writes up to its connection's last
		defer func() { _ = conn.Close() }()
		replicated = time.Now()
		if err := conn.Publish(w.ctx, "swarm", "").Err(); err != nil {
			return err
		}
		replicas, err := conn.Wait(w.ctx, 1, time.Second).Result()
		if err == nil && replicas == 0 {
			err = errors.New("it is behind")
		}
		return err
	})
	return replicated
}

// failOver promotes a replica that has not heard of the last writes, and gives it a replica of its own.
func (w *world) failOver(f fault) {
	w.awaitWorkUnderWay(f)
	w.awaitReplication()
	// A full synchronization rewrites the replica's file, and a later fault must be able to restart from it.
	w.awaitPersistence(w.replica.Server, "the replica's AOF", func(info string) bool { return strings.Contains(info, "aof_enabled:1") })
	master, begin := w.nodes[0], w.awaitReplication()
	w.replica.link.Switch("")
	w.awaitWorkToLose(f, begin)
	if !w.killForLoss(begin, master) {
		master.Lose(w.t, master.Written(w.t))
		w.replica.link.Switch(master.Addr())
		return
	}
	master.ReplaceWith(w.t, w.replica.Server)
	w.startReplica()
}
