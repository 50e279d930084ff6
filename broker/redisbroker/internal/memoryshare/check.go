package memoryshare

import (
	"cmp"
	"context"
	"slices"
	"time"

	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/inspect"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
	"parley/internal/system/sleep"
	"parley/internal/text/english"
)

// A scan loads Redis, so each pause is at least a multiple of the last scan's duration.
const (
	pauseBeforeAny  = 2   // while attempts wait for it, or after someone has made room
	pauseBeforePoll = 20  // of the watcher
	pauseBeforeIdle = 200 // when nothing suggests that a plugin is over its share

	leaseScans = 8 // a lease outlasts so many scans
	watchLease = 3 * pollEvery
	markLease  = 10 * pollEvery
)

// trialBytes is about what a plugin adds in a trial. There must be room for one of each stopped plugin, since they may come at once.
const trialBytes = 4 * leastStep

// checker compares plugins with their shares, one round at a time.
type checker struct {
	conn      *conn.Client
	dir       *catalog.Directory
	queues    *inspect.Queues
	pending   *pending
	onStopped func(plugin string)

	last *survey // nil while no node is crowded

	unstored      map[string]int64 // when the nodes were last read
	totalUnstored int64
}

// check fills in the results of r, and returns the growth after which the next check is due. After an error plugins run on.
func (c *checker) check(r *round) (step int64) {
	ctx := c.conn.Life()
	nodes, err := c.nodes(ctx)
	step, isAnyCrowded := int64(0), false
	for _, node := range nodes {
		if node.Limit > 0 {
			ownStep := max(room(node)/stepsInRoom, leastStep)
			step, r.hasLimit = min(cmp.Or(step, ownStep), ownStep), true
		}
		node.Used += c.totalUnstored
		isAnyCrowded = isAnyCrowded || isCrowded(node)
	}
	switch {
	case isAnyCrowded:
		err = cmp.Or(c.checkCrowded(ctx, r, nodes, step), err)
	case c.last != nil && err == nil:
		for plugin, h := range c.last.plugins {
			err = cmp.Or(c.removeMark(ctx, plugin, h), err)
		}
		c.last = nil
	}
	r.err = err
	return cmp.Or(step, unlimitedStep)
}

// nodes leaves out those that do not answer in time.
func (c *checker) nodes(ctx context.Context) (map[string]model.ServerMemory, error) {
	ctx, cancel := context.WithTimeout(ctx, server.LookTimeout)
	defer cancel()
	c.unstored, c.totalUnstored = c.pending.byPlugin()
	return c.conn.CountedMemory(ctx)
}

func (c *checker) checkCrowded(ctx context.Context, r *round, nodes map[string]model.ServerMemory, step int64) (failed error) {
	isWatcher := r.isPoll && c.becomeWatcher(ctx)
	if c.countAndDecide(r, nodes, step, isWatcher) {
		nodes, failed = c.measure(ctx, nodes)
	} else if !isWatcher { // its survey may be from before an operator made room
		return nil
	}
	if c.last == nil {
		return failed
	}
	for plugin, h := range c.last.plugins {
		if entry, _ := c.dir.Now().Queue(plugin); entry.Created == h.created {
			failed = cmp.Or(failed, c.judge(ctx, r, nodes, plugin, h))
		}
	}
	return failed
}

func (c *checker) lease(least time.Duration) int64 {
	if c.last != nil {
		least += leaseScans * c.last.took
	}
	return least.Milliseconds()
}

func (c *checker) becomeWatcher(ctx context.Context) bool {
	answer, _ := c.conn.Repeat(ctx, "outgrown_watch", c.conn.Keys().Key("version"), c.conn.Now(), c.conn.Incarnation(), c.lease(watchLease))
	return answer == int64(1)
}

// countAndDecide adds a round to the last survey, and reports whether a new one is needed.
func (c *checker) countAndDecide(r *round, nodes map[string]model.ServerMemory, step int64, isWatcher bool) bool {
	s, mayMeasure := c.last, isWatcher || r.total >= step
	if s == nil {
		return mayMeasure
	}
	age := time.Since(s.at)
	pollPause := pauseBeforePoll * s.took
	if s.hasShrunk(nodes) { // a scan beside a purge takes as long as the purge, and finds what is gone by its end
		pollPause = pauseBeforeAny * s.took
	}
	isNeeded := mayMeasure && age >= max(comparableFor, pauseBeforeIdle*s.took) ||
		isWatcher && age >= max(pollEvery, pollPause) && s.mayHaveChanged(nodes)
	s.added += r.total
	for plugin, bytes := range r.added {
		if s.plugins[plugin] == nil { // it is new
			s.plugins[plugin] = &holding{byNode: map[string]int64{c.conn.HomeOf(c.conn.Life(), c.conn.Keys().Prefix(plugin)): 0}}
		}
		s.plugins[plugin].added += bytes
		isNeeded = isNeeded || s.mayBeOutgrown(nodes, plugin, step)
	}
	return isNeeded
}

// measure makes a new survey, and returns the nodes as they are after it.
func (c *checker) measure(ctx context.Context, before map[string]model.ServerMemory) (map[string]model.ServerMemory, error) {
	if c.last != nil {
		sleep.For(ctx, time.Until(c.last.at.Add(pauseBeforeAny*c.last.took)))
	}
	began := time.Now()
	queues, unmeasured := c.queues.Usage(ctx, inspect.QuickSample)
	nodes, err := c.nodes(ctx)
	if len(queues) > 0 {
		c.last = newSurvey(began, nodes, queues, c.dir.Now(), c.last)
		c.last.nodesBefore = before
	}
	return nodes, cmp.Or(unmeasured, err)
}

// judge gives a plugin the mark that the last survey calls for.
func (c *checker) judge(ctx context.Context, r *round, nodes map[string]model.ServerMemory, plugin string, h *holding) error {
	over := c.last.overOn(nodes, h, c.unstored[plugin], c.totalUnstored)
	h.wasOver = len(over) > 0
	if !h.wasOver {
		return c.removeMark(ctx, plugin, h)
	}
	r.rejected[plugin] = slices.ContainsFunc(over, func(address string) bool {
		return r.added[plugin] > 0 && c.unstored[plugin] > max(reserveShare(c.last.net(address, nodes[address], c.totalUnstored)), 2*leastStep)
	})
	condition := "room"
	switch {
	case r.rejected[plugin]:
		condition = "stop"
	case h.mark <= inspect.Closed && h.bytes <= h.baseline+leastStep: // a plugin that was never stopped opens again when its mark ends
		return nil
	case slices.ContainsFunc(over, func(address string) bool { return room(nodes[address]) < c.last.stopped*trialBytes }):
		condition = ""
	}
	answer, err := c.writeMark(ctx, plugin, c.lease(markLease), h, condition)
	if answer == "NEWLY_STOPPED" {
		c.conn.Log("a plugin is held back, because it has more than its share of Redis and still grows", "plugin", plugin,
			"size", english.Bytes(h.bytes), "mostly_in", h.where)
	}
	h.mark = max(h.mark, inspect.Closed)
	if answer == "STOPPED" || answer == "NEWLY_STOPPED" {
		h.mark = inspect.Stopped
		c.onStopped(plugin)
	}
	return err
}

func (c *checker) removeMark(ctx context.Context, plugin string, h *holding) error {
	if h.mark == inspect.Unmarked {
		return nil
	}
	h.mark = inspect.Unmarked
	_, err := c.writeMark(ctx, plugin, 0, h, "")
	return err
}

func (c *checker) writeMark(ctx context.Context, plugin string, lastsMillis int64, h *holding, condition string) (any, error) {
	answer, err := c.conn.Repeat(ctx, "outgrown_mark", c.conn.Keys().Prefix(plugin)+"meta", c.conn.Now(), lastsMillis, h.bytes, leastStep, record.Escape(h.where), condition)
	return answer, c.conn.Fault("hold back plugin "+plugin, err)
}
