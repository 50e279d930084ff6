package memoryshare

import (
	"time"

	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/inspect"
	"parley/internal/model"
)

const (
	boundFrom      = 70 // percent of maxmemory below which no plugin can exceed its share
	roomFactor     = 4  // a plugin may have so many times the room
	roomEndsAt     = 90 // percent of maxmemory; hosts evict finished jobs above it
	reserveDivisor = 8  // beyond that, a plugin may have this part of what is really free
	shrunkBy       = 5  // percent of maxmemory: less is the usual coming and going

	// countFactor is how far what a host has counted may fall short, since other hosts run the plugin too.
	countFactor = 4
	// comparableFor is how long a plugin's size serves to tell whether it grows.
	comparableFor = time.Minute
)

// room is what a node has free below roomEndsAt. It may be negative.
func room(node model.ServerMemory) int64 { return node.Limit/100*roomEndsAt - node.Used }

func reserveShare(node model.ServerMemory) int64 { return (node.Limit - node.Used) / reserveDivisor }

// share is how much one plugin may have of a crowded node.
func share(node model.ServerMemory) int64 { return max(roomFactor*room(node), reserveShare(node)) }

// isCrowded reports whether shares apply. Otherwise nothing needs measuring.
func isCrowded(node model.ServerMemory) bool {
	return node.Limit > 0 && node.Used > node.Limit/100*boundFrom
}

// survey is what one scan of all keys has found.
type survey struct {
	at        time.Time
	took      time.Duration
	used      map[string]int64 // by node, like evictable
	evictable map[string]int64
	plugins   map[string]*holding
	stopped   int64 // plugins
	added     int64 // by all plugins since, as this host has counted

	nodesBefore map[string]model.ServerMemory // as they were when the scan began
}

// holding is what one plugin has in Redis: its own queue, and its messages in others.
type holding struct {
	bytes, largest int64
	byNode         map[string]int64
	where          string // the queue that has the largest part
	baseline       int64  // its bytes when it exceeded its share
	added          int64  // since the survey, as this host has counted
	created        int64  // tells the plugin from a later one of its name
	wasOver        bool
	mark           inspect.Mark
}

// newSurvey gives each plugin the baseline that follows from the survey before, which may be nil.
func newSurvey(began time.Time, nodes map[string]model.ServerMemory, queues []inspect.Usage, known *catalog.Known, before *survey) *survey {
	s := &survey{at: time.Now(), took: time.Since(began), used: map[string]int64{}, evictable: map[string]int64{}, plugins: map[string]*holding{}}
	for address, node := range nodes {
		s.used[address] = node.Used
	}
	for i := range queues {
		q := &queues[i]
		if q.Mark == inspect.Stopped {
			s.stopped++
		}
		s.evictable[q.Server] += q.FinishedJobs
		if entry, _ := known.Queue(q.Queue); entry.IsPlugin {
			s.add(q.Queue, q, q.Backlog+q.Workflows+q.History-q.FinishedJobs+q.DeadLetters+q.Logs+q.State).mark = q.Mark
			continue
		}
		for plugin, bytes := range q.BySender {
			if entry, _ := known.Queue(plugin); entry.IsPlugin {
				s.add(plugin, q, bytes)
			}
		}
	}
	for name, h := range s.plugins {
		entry, _ := known.Queue(name)
		h.baseline, h.created = h.bytes, entry.Created
		if before == nil || before.plugins[name] == nil {
			continue
		}
		if old := before.plugins[name]; old.wasOver {
			h.baseline = min(old.baseline, h.bytes+h.bytes/reserveDivisor)
		} else if began.Sub(before.at) < comparableFor {
			h.baseline = old.bytes
		}
	}
	return s
}

func (s *survey) add(plugin string, q *inspect.Usage, bytes int64) *holding {
	h := s.plugins[plugin]
	if h == nil {
		h = &holding{byNode: map[string]int64{}}
		s.plugins[plugin] = h
	}
	h.bytes += bytes
	h.byNode[q.Server] += bytes
	if bytes >= h.largest {
		h.largest, h.where = bytes, q.Queue
	}
	return h
}

// net returns a node without its finished jobs, which give way, and with more bytes. They may have been evicted since the survey, so only growth counts.
func (s *survey) net(address string, node model.ServerMemory, more int64) model.ServerMemory {
	node.Used = max(node.Used, s.used[address]) - s.evictable[address] + more
	return node
}

// overOn returns the nodes on which a plugin with own more bytes has more than its share, when all plugins have total more.
func (s *survey) overOn(nodes map[string]model.ServerMemory, h *holding, own, total int64) (addresses []string) {
	for address, bytes := range h.byNode {
		node := s.net(address, nodes[address], total)
		if isCrowded(node) && bytes+own > share(node) {
			addresses = append(addresses, address)
		}
	}
	return addresses
}

// mayBeOutgrown reports whether a plugin that has added a step on this host could be over its share by now.
func (s *survey) mayBeOutgrown(nodes map[string]model.ServerMemory, plugin string, step int64) bool {
	h := s.plugins[plugin]
	return h.added >= step && len(s.overOn(nodes, h, countFactor*h.added, countFactor*s.added)) > 0
}

// mayHaveChanged reports whether some plugin has a mark, or would be over its share if all growth were its own.
func (s *survey) mayHaveChanged(nodes map[string]model.ServerMemory) bool {
	var growth int64
	for address, node := range nodes {
		growth = max(growth, node.Used-s.used[address])
	}
	for _, h := range s.plugins {
		if h.mark != inspect.Unmarked || growth >= leastStep && len(s.overOn(nodes, h, growth, 0)) > 0 {
			return true
		}
	}
	return false
}

// hasShrunk reports whether a node has much less than during the scan.
func (s *survey) hasShrunk(nodes map[string]model.ServerMemory) bool {
	for address, node := range nodes {
		if node.Limit > 0 && max(s.nodesBefore[address].Used, s.used[address])-node.Used >= node.Limit/100*shrunkBy {
			return true
		}
	}
	return false
}
