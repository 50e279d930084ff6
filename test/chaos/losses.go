package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"strings"
	"time"

	"parley/internal/testkit/redistest"
)

// losses are the messages, each as "<conversation> <number>", of which Redis itself lost something.
type losses struct {
	gone  map[string]bool // accepted, and nobody can bring them back
	again map[string]bool // what their handler did was lost where it ran, and had arrived elsewhere: it is there twice
}

var numbered = regexp.MustCompile(`[sgtpd]\d+ \d+ \d`)

// messagesIn are the messages of which a part of an append-only file tells.
func messagesIn(text []byte) map[string]bool {
	all := map[string]bool{}
	for _, m := range numbered.FindAll(text, -1) {
		all[string(m[:len(m)-2])] = true
	}
	return all
}

// fallen is a master of a Cluster whose replica took over without its last writes. Its queue was on no other node.
type fallen struct {
	queue    string
	old, now []byte // their append-only files
	sure     int64  // up to here the replica had what old had
}

// lossesOf finds out what failovers may have taken. in is the append-only file of the node that has the queue in now, and given are the
// messages whose number in had for another one already, as its events tell.
//
// What in or done had, and their new nodes never got, is lost: their sources had let go of it. What home had is lost unless it had gone on to in.
func lossesOf(all []fallen, in []byte, given map[string]bool) losses {
	l := losses{gone: map[string]bool{}, again: map[string]bool{}}
	arrived := messagesIn(in)
	for i := range all {
		f := &all[i]
		now := messagesIn(f.now)
		for m := range messagesIn(f.old) {
			if !now[m] && (f.queue != "home" || !arrived[m]) {
				l.gone[m] = true
			}
		}
		switch f.queue {
		case "home":
			for m := range given {
				if !arrived[m] {
					l.gone[m] = true
				}
			}
		case "in":
			maps.Copy(l.again, f.again())
		}
	}
	return l
}

// again are the messages of which a handler told the queue done, when the lost writes hold the sending or its end.
func (f *fallen) again() map[string]bool {
	all, tail := map[string]bool{}, f.old[min(f.sure, int64(len(f.old))):]
	stream := []byte("{" + namespace + "/in}:tx:queue:done\r\n")
	for cmd := range bytes.SplitSeq(f.old, []byte("XADD\r\n")) {
		_, key, _ := bytes.Cut(cmd, []byte("\r\n"))
		words, ok := bytes.CutPrefix(key, stream)
		if !ok {
			continue
		}
		if word := bytes.SplitN(words, []byte("\r\n"), 3); len(word) == 3 && bytes.Contains(tail, word[1]) {
			maps.Copy(all, messagesIn(word[2]))
		}
	}
	return all
}

// losses reads what the servers of this world lost.
func (w *world) losses(ctx context.Context) (losses, error) {
	if len(w.fallen) == 0 {
		return losses{gone: messagesIn(w.lost)}, nil
	}
	events, err := w.cluster.Client(w.t).XRange(ctx, "{"+namespace+"/in}:events", "-", "+").Result()
	if err != nil {
		return losses{}, fmt.Errorf("events of in: %w", err)
	}
	given := map[string]bool{}
	for _, e := range events {
		if e.Values["type"] == "sequence_repeated" {
			given[strings.Replace(fmt.Sprint(e.Values["message_id"]), "-", " ", 1)] = true
		}
	}
	for i := range w.fallen {
		w.fallen[i].now = w.cluster.Nodes[i].History(w.t)
	}
	return lossesOf(w.fallen, w.cluster.Nodes[0].History(w.t), given), nil
}

// onNode are the queues by the node of a Cluster that has them (see namespace).
var onNode = []string{"in", "home", "done"}

// lag is the least of its master's doing that a replica does not know when it takes over; the most is three times that.
const lag = 200 * time.Millisecond

// takeOver has the replica of each master in turn take over without what its master did last, and the master is gone. In the end no node is
// left that hosts and producers were told of.
func takeOver(w *world, i int) error {
	if i >= len(w.replicas) {
		return errNoFault
	}
	old, replica := w.cluster.Nodes[i], w.replicas[i]
	sure := old.Written(w.t)
	pipe := old.Client(w.t).Pipeline() // WAIT waits for what was written before the last command of its connection
	pipe.Ping(w.t.Ctx)
	confirmed := pipe.Do(w.t.Ctx, "WAIT", 1, 4000)
	if _, err := pipe.Exec(w.t.Ctx); err != nil || fmt.Sprint(confirmed.Val()) != "1" {
		return fmt.Errorf("the replica of %s does not follow: %v, %v", onNode[i], confirmed.Val(), err)
	}
	replica.Succeed(w.t, lag+rand.N(2*lag), true)
	old.Kill(w.t)
	w.cluster.Nodes[i] = replica
	w.fallen = append(w.fallen, fallen{queue: onNode[i], old: old.History(w.t), sure: sure})
	w.cluster.AwaitUsable(w.t)
	return nil
}

// follow gives each master of the Cluster a replica.
func (w *world) follow() {
	for i := range w.cluster.Nodes {
		w.replicas = append(w.replicas, w.cluster.AddReplica(w.t, i, redistest.Persistent()))
	}
}
