package main

import (
	"cmp"
	"slices"

	"parley/test/swarm/internal/program"
)

// checkOrder checks that a client's messages ran in the order of its sends, and that each saw the state of the one before.
func (c *checker) checkOrder(client *client, ends []*program.Mark) {
	for i := 1; i < len(ends); i++ {
		if ends[i].At < ends[i-1].At {
			c.fail(1, "%s overtook %s in the %s %q", ends[i].Program, ends[i-1].Program, client.style, client.name)
		}
	}
	_, first := c.sent(client, client.messages[0].ID)
	mayLoseState := cmp.Or(deletedQueue.onlyIf(c.since(first.begin, deleteQueue, client.queue.name)), lostDialog.onlyIf(c.mayLackConversation(client)))
	counts, highest := map[int]string{}, 0
	for _, m := range client.messages {
		seen := c.sightings[actionKey{program: m.ID}]
		if len(seen) == 0 || seen[0].Count == 0 {
			continue
		}
		count := seen[0].Count
		if other, taken := counts[count]; taken && !c.excused(mayLoseState, client.name) {
			c.fail(1, "%s and %s saw the same state of the %s %q", other, m.ID, client.style, client.name)
		}
		counts[count], highest = m.ID, max(highest, count)
	}
	if highest > len(counts) && !c.excused(mayLoseState, client.name) {
		c.fail(1, "the state of the %s %q counts %d commits, but %d have effects", client.style, client.name, highest, len(counts))
	}
}

// mayLackConversation reports whether a dialog's receipts may have been applied without its target's side. That is so if Redis lost the
// first message, or lost its arrival and the queue then rejected it for longer than the horizon.
func (c *checker) mayLackConversation(client *client) bool {
	if client.style != dialog || !client.queue.database {
		return false
	}
	first := client.messages[0].ID
	opened, send := c.sent(client, first)
	seen := c.sightings[actionKey{program: first}]
	mayLoseArrival := slices.ContainsFunc(c.every(lostWrites), func(loss event) bool {
		ranBefore := len(seen) > 0 && seen[0].At < loss.begin.UnixMicro()
		return send.begin.Before(loss.end) && !ranBefore
	})
	return opened != surely || mayLoseArrival && c.mayReject(client.queue)
}

// mayReject reports whether a queue may have been full, disabled or off at some time. Each of the last two ends with a call that enables it.
func (c *checker) mayReject(q *entity) bool {
	return c.hasTinyQuota(q) || len(c.find(enableQueue, q.name)) > 0
}

// checkSinkOrder checks that the effects of each session arrived in the order of their commits.
func (c *checker) checkSinkOrder(place string) {
	latest := map[string]program.Mark{}
	for _, mark := range c.marks[place] {
		if mark.Session == "" || c.excused(resubmitOrder.onlyIf(len(c.find(reordered, mark.Attempt)) > 0), mark.Attempt) {
			continue
		}
		if before := latest[mark.Session]; before.At > mark.At {
			c.fail(1, "in %q the effect of %s overtook that of %s", place, before.Program, mark.Program)
		}
		latest[mark.Session] = mark
	}
}

// mayBeForgotten reports whether an external consumer completed an attempt in writes that Redis lost. It proves no
// order, since the message before it may have been dead-lettered in the same writes.
func (c *checker) mayBeForgotten(end *program.Mark) bool {
	return slices.ContainsFunc(c.find(completed, end.Program), func(e event) bool { return e.mark == end && c.overlapsLoss(&e) })
}
