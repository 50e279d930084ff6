package life

import (
	"slices"
	"time"
)

const (
	// LargeModule is the size above which a module compiles beside the others, instead of taking a turn.
	LargeModule = 8 << 20

	// startTurn is how long the start of a permanent plugin keeps the next waiting. One that hangs must not, but a thousand at once would time out.
	startTurn = 200 * time.Millisecond

	loadsAtOnce = 2                // of the other plugins
	slowAfter   = time.Second      // from then on, nobody waits for a plugin to load or to leave
	busyStay    = 10 * time.Second // after which a busy plugin gives way, and a load that waits for room is no longer passed
)

// Queue decides which plugin loads next, and which gives way. It measures memory in bytes of modules.
type Queue struct {
	// Room returns how much more can be loaded, which may be negative. It collects garbage if that is less than wanted.
	Room func(wanted int) int

	capacity  int // the room without any plugin that can be unloaded
	lacksRoom bool
}

// AwaitsRoom reports whether p has been queued for a while, and the last call of Next found no room for any plugin.
func (q *Queue) AwaitsRoom(now time.Time, p *Plugin) bool {
	return q.lacksRoom && p.status.State == Queued && !p.IsPermanent && now.Sub(p.since) > slowAfter
}

// Next returns the index of one of plugins and its event, Admitted, Hurried or Dismissed, or no event. plugins are in the order of their arrival.
func (q *Queue) Next(now time.Time, plugins []*Plugin) (int, Event) {
	var queued, loaded []*Plugin
	var smallest *Plugin
	isTurnTaken := false
	for _, p := range plugins {
		switch state := p.status.State; {
		case state == Idle:
		case p.IsPermanent && state == Queued:
			if smallest == nil || p.size() < smallest.size() {
				smallest = p
			}
		case p.IsPermanent: // one compiles at a time, because it uses all processors
			isStarting := state == Loading && p.load.Role == First && p.size() <= LargeModule
			isTurnTaken = isTurnTaken || isStarting && (p.isCompiling() || now.Sub(p.load.CompiledAt) < startTurn)
		case state == Queued:
			queued = append(queued, p)
		default:
			loaded = append(loaded, p)
		}
	}
	if smallest != nil && !isTurnTaken {
		return slices.Index(plugins, smallest), Admitted{}
	}
	next, e := q.nextOnDemand(now, queued, loaded)
	return slices.Index(plugins, next), e
}

func (q *Queue) nextOnDemand(now time.Time, queued, loaded []*Plugin) (*Plugin, Event) {
	c := q.count(now, loaded)
	q.lacksRoom = false
	switch {
	case len(queued) == 0 && c.idle.first != nil && c.leaving.bytes == 0 && q.Room(0) < 0:
		return c.idle.first, c.idle.first.giveWay(now)
	case len(queued) == 0 || c.recentLoads >= loadsAtOnce:
		return nil, nil
	case c.all == 0:
		q.capacity = q.Room(2 * queued[0].size())
		return queued[0], Admitted{}
	}
	free := q.Room(c.compiling + q.need(queued[0]))
	q.capacity = max(q.capacity, free)
	// fitsWithout assumes that the loaded plugins use memory in proportion to their modules.
	fitsWithout := func(p *Plugin, bytes int) bool {
		freed := int(float64(q.capacity-free) * float64(bytes) / float64(c.all))
		return bytes == c.all || q.need(p) <= free-c.compiling+freed
	}
	var victim *Plugin
	for _, p := range queued {
		canLoad := !c.isLargeCompiling || !q.isLarge(p)
		if canLoad && fitsWithout(p, 0) {
			return p, Admitted{}
		}
		isOverdue := canLoad && now.Sub(p.since) > busyStay && fitsWithout(p, c.all-c.slow)
		switch gone := c.leaving.bytes + c.idle.bytes; {
		case !canLoad || victim != nil:
		case fitsWithout(p, gone):
			victim = c.idle.first
		case fitsWithout(p, gone+c.busy.bytes): // a busy one may turn out slow to leave, and then the idle ones would have gone in vain
			victim = c.busy.first
		}
		if isOverdue { // smaller loads would take each bit of room that comes free
			break
		}
	}
	q.lacksRoom = true
	if victim == nil || c.leaving.bytes > 0 { // what one frees is measured before the next goes
		return nil, nil
	}
	return victim, victim.giveWay(now)
}

// giveWay returns the next step in freeing the memory of p. It runs the batch that it gathers first, which saves those messages a second load. It
// gets one chance, since a trickle of messages begins the next batch at once.
func (p *Plugin) giveWay(now time.Time) Event {
	if p.seen.IsGathering && now.Sub(p.hurriedAt) > busyStay {
		return Hurried{}
	}
	return Dismissed{}
}

// need is the room that a load waits for. That is at most half of all, so that no load needs the host for itself. Package guest rejects a
// module for which the rest of the budget is not enough.
func (q *Queue) need(p *Plugin) int { return max(min(p.size(), q.capacity/2), 1) }

// isLarge reports whether a load may take more than it waits for. Only one such compiles at a time.
func (q *Queue) isLarge(p *Plugin) bool { return p.size() > q.need(p) }

func (p *Plugin) size() int { return max(p.target.Bytes, 1) }

// census sorts the loaded plugins by how soon their memory could be had.
type census struct {
	idle, busy, leaving group // those that may go now, and those that will be gone in a moment
	all, slow           int   // bytes of those that hold memory, and of those among them that may not go for a long time

	recentLoads      int
	compiling        int // the need of the loads that have yet to take their memory
	isLargeCompiling bool
}

type group struct {
	bytes int
	first *Plugin // the least recently used
}

func (g *group) add(p *Plugin) {
	g.bytes += p.size()
	if g.first == nil || p.usedAt.Before(g.first.usedAt) {
		g.first = p
	}
}

func (q *Queue) count(now time.Time, loaded []*Plugin) (c census) {
	for _, p := range loaded {
		state, stayed := p.status.State, now.Sub(p.since)
		if state == Loading && stayed < slowAfter {
			c.recentLoads++
		}
		if p.isCompiling() {
			c.compiling, c.isLargeCompiling = c.compiling+q.need(p), c.isLargeCompiling || q.isLarge(p)
		} else if p.status.Running == "" {
			continue
		}
		c.all += p.size()
		switch mayGo := state == Running && !p.isTrying(); {
		case mayGo && p.seen.IsGathering && now.Sub(p.hurriedAt) < slowAfter:
			c.leaving.add(p)
		case mayGo && !p.seen.IsRunning && !p.seen.HasBacklog && (p.seen.Units > 0 || p.seen.IsGathering || stayed > leastStay):
			c.idle.add(p)
		case mayGo && stayed > busyStay:
			c.busy.add(p)
		case state == Leaving && stayed < slowAfter:
			c.leaving.add(p)
		case !mayGo && stayed >= slowAfter:
			c.slow += p.size()
		}
	}
	return c
}
