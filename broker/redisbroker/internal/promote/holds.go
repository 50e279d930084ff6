package promote

import (
	"context"
	"slices"
	"strings"

	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// mostProbes bounds the queues that one review probes, per hold.
const mostProbes = 64

// room is a reply of the script hold_probe. It is zero for a queue that is missing or cannot be reached.
type room struct {
	isHalfEmpty, isEmpty bool
	waitsFor             []string // targets, as in transmission
}

// reviewHolds probes the targets for which a queue is held back (scripts/lazy/holdback.lua), and admits one unit if all of them have room.
// request is that of the script due.
func (pr *Promoter) reviewHolds(ctx context.Context, prefix, request string, rep *model.MaintenanceReport) error {
	queue, inCycle := pr.conn.Keys().QueueOf(prefix), ""
	round, holds, _ := strings.Cut(request, "|")
	for reason, target := range record.EachHold(holds) {
		hasRoom := false
		switch name := pr.dir.Now().QueueBehind(target); reason {
		case record.HoldDeadLetters:
			found := pr.probe(ctx, name)
			if hasRoom = found.isHalfEmpty; pr.leadsTo(ctx, found.waitsFor, queue) {
				inCycle = target
			}
		case record.HoldRedisFull:
			hasRoom = round != "" && pr.isDrained(ctx, name)
		}
		if !hasRoom {
			round = ""
		}
	}
	reply, err := pr.conn.RepeatStrings(ctx, "hold_review", prefix+"meta", pr.conn.Now(), round, inCycle)
	if err != nil {
		return err
	}
	if reply[0] == "RESUMED" {
		rep.Ready = append(rep.Ready, queue)
	}
	for hold := range slices.Chunk(reply[1:], 2) {
		pr.conn.Log("a queue is held back, because its sends have no room", "queue", queue, "reason", hold[0], "target", record.Unescape(hold[1]))
	}
	return nil
}

// probe reports no error: the trouble of another queue's node must not fail a call for this one.
func (pr *Promoter) probe(ctx context.Context, queue string) room {
	ctx, cancel := context.WithTimeout(ctx, server.LookTimeout)
	defer cancel()
	reply, err := pr.conn.RepeatStrings(ctx, "hold_probe", pr.conn.Keys().Prefix(queue)+"meta")
	if err != nil || reply[0] != "OK" {
		return room{}
	}
	return room{isHalfEmpty: reply[1] == "1", isEmpty: reply[2] == "1", waitsFor: reply[3:]}
}

// leadsTo reports whether one of targets is queue, or waits for it through others.
func (pr *Promoter) leadsTo(ctx context.Context, targets []string, queue string) bool {
	seen := map[string]bool{}
	for ; len(targets) > 0 && len(seen) < mostProbes; targets = targets[1:] {
		name := pr.dir.Now().QueueBehind(targets[0])
		if name == queue {
			return true
		}
		if !seen[name] {
			seen[name] = true
			targets = append(targets, pr.probe(ctx, name).waitsFor...)
		}
	}
	return false
}

// isDrained reports whether a queue is empty, and so are those to which it passes its messages.
func (pr *Promoter) isDrained(ctx context.Context, queue string) bool {
	known, queues := pr.dir.Now(), []string{queue}
	for i := 0; i < min(len(queues), mostProbes); i++ {
		if !pr.probe(ctx, queues[i]).isEmpty {
			return false
		}
		entry, _ := known.Queue(queues[i])
		if next := entry.Settings.ForwardTo; next != "" && !slices.Contains(queues, next) {
			queues = append(queues, next)
		}
		if entry.Settings.Topic != nil {
			for _, subscription := range known.Topics.Subscriptions(queues[i]) {
				queues = append(queues, subscription.Name)
			}
		}
	}
	return true
}
