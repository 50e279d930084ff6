package maintain

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"parley/broker/redisbroker/internal/promote"
	"parley/internal/model"
)

// Pipeline limits per node. Redis serves other clients between two reads of a connection, each of which takes in about a hundred calls.
const (
	duesTogether = 50
	pipes        = 4    // concurrent pipelines
	dueInPipe    = 2500 // messages that one pipeline promotes at most, of each kind
	dueLeast     = 50   // minimum promotion limit per call, however many queues there are
)

// nodeAgenda is the pending maintenance of one node. agenda.mu guards all of it.
type nodeAgenda struct {
	due     map[string]int64 // key prefix of a queue or sub-queue → when to call the due script, in ms of the node's clock
	soonest int64            // no entry of due is sooner; 0: there is none
	served  map[string]int64 // prefixes for which due was called in this pass → the time of that call
	todo    map[string]bool  // prefixes for which due must be called now
	behind  []string         // prefixes for which due reported more work, in the order of their turns
	unseen  []string         // queues to inspect, longest-waiting first
	asked   bool             // the clock was read in this pass

	pace promote.Pace // of the calls for behind; only the node's chore uses it, without the lock

	identity string // of its server process, at the last inspection
}

func newNodeAgenda() *nodeAgenda {
	return &nodeAgenda{due: map[string]int64{}, served: map[string]int64{}, todo: map[string]bool{}}
}

func (n *nodeAgenda) plan(prefix string, ms int64) {
	if old, ok := n.due[prefix]; !ok || ms < old {
		n.due[prefix] = ms
	}
	if n.soonest == 0 || ms < n.soonest {
		n.soonest = ms
	}
}

// ripen moves the prefixes that are due at now to todo. One that was already due at this pass's last due call waits for the next pass,
// since another call would not help.
func (n *nodeAgenda) ripen(now int64) {
	if n.soonest == 0 || n.soonest > now {
		return
	}
	n.soonest = 0
	for p, ms := range n.due {
		if at, served := n.served[p]; ms <= now && (!served || ms > at) {
			delete(n.due, p)
			n.todo[p], n.served[p] = true, now
		} else if n.soonest == 0 || ms < n.soonest {
			n.soonest = ms
		}
	}
}

// some returns any key prefix that may need a due call, or "" if there is none.
func (n *nodeAgenda) some() string {
	if len(n.behind) > 0 {
		return n.behind[0]
	}
	for p := range n.todo {
		return p
	}
	for p := range n.due {
		return p
	}
	return ""
}

// startNodes starts chores for each node that has work; due work does not wait for inspections. It reports whether any chore is running.
func (m *Maintainer) startNodes(ctx context.Context) bool {
	k := &m.state
	k.mu.Lock()
	defer k.mu.Unlock()
	for name, n := range k.nodes {
		if now, ok := m.conn.KnownClock(name); ok {
			n.ripen(now.UnixMilli())
		}
		if k.failed[name] != nil {
			continue
		}
		if len(n.todo)+len(n.behind) > 0 || !n.asked && n.soonest != 0 {
			n.asked = true
			k.start(ctx, nil, "node "+name, func(ctx context.Context, _ *model.MaintenanceReport) {
				m.state.nodeDone(ctx, name, m.maintainNode(ctx, n))
			})
		}
		if looks := "looks at " + name; len(n.unseen) > 0 && k.chores[looks] == nil {
			k.start(ctx, nil, looks, func(ctx context.Context, _ *model.MaintenanceReport) {
				m.state.nodeDone(ctx, name, m.lookOver(ctx, n))
			})
		}
	}
	return len(k.chores) > 0
}

// maintainNode does what is due on a node, a bounded part of each queue at a time. It returns an error when the node has failed.
func (m *Maintainer) maintainNode(ctx context.Context, n *nodeAgenda) error {
	m.state.mu.Lock()
	some := n.some()
	m.state.mu.Unlock()
	if some == "" {
		return nil
	}
	now, err := m.conn.TimeWithin(ctx, some, 0)
	for err == nil && ctx.Err() == nil {
		fresh := m.state.takeDue(n, now)
		if len(fresh) > 0 {
			done, mayBeginBurst := n.pace.Measure(), !m.state.isBehind(n)
			if err = m.dueSome(ctx, fresh, promote.DueAtOnce); mayBeginBurst {
				done()
			}
		}
		if err == nil && m.state.isBehind(n) {
			err = m.continueBurst(ctx, n, some)
		} else if len(fresh) == 0 {
			return nil
		}
		if err == nil {
			now, err = m.conn.Time(ctx, some)
		}
	}
	return err
}

// continueBurst gives the next of the queues that are behind a turn. Together they get one call's limit.
func (m *Maintainer) continueBurst(ctx context.Context, n *nodeAgenda, anyPrefix string) error {
	n.pace.Yield(ctx, m.conn, anyPrefix)
	m.state.mu.Lock()
	count := min(len(n.behind), n.pace.Limit()/promote.DueLeast)
	turn := n.behind[:count]
	n.behind = n.behind[count:]
	m.state.mu.Unlock()
	defer n.pace.Measure()()
	return m.dueSome(ctx, turn, n.pace.Limit()/count)
}

func (k *agenda) isBehind(n *nodeAgenda) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(n.behind) > 0
}

// takeDue removes and returns the prefixes that are due at now, except those that wait for their turn.
func (k *agenda) takeDue(n *nodeAgenda, now time.Time) []string {
	k.mu.Lock()
	defer k.mu.Unlock()
	n.ripen(now.UnixMilli())
	for _, p := range n.behind {
		delete(n.todo, p)
	}
	due := slices.Sorted(maps.Keys(n.todo))
	clear(n.todo)
	return due
}

// dueSome calls the due script once per prefix, in concurrent pipelines. It returns an error when the node has failed.
func (m *Maintainer) dueSome(ctx context.Context, prefixes []string, limit int) error {
	var mu sync.Mutex // guards failed
	var failed error
	var calls sync.WaitGroup
	turns := make(chan struct{}, pipes)
	for part := range slices.Chunk(prefixes, duesTogether) {
		turns <- struct{}{}
		calls.Go(func() {
			defer func() { <-turns }()
			most := min(max(dueInPipe/len(part), dueLeast), limit)
			for i, a := range m.conn.CallMany(ctx, "due", part, m.conn.Now(), m.conn.Direct(), most) {
				if err := m.dueAnswered(ctx, part[i], a); err != nil {
					m.planDue(part[i], promote.AtOnce)
					mu.Lock()
					failed = err
					mu.Unlock()
				}
			}
		})
	}
	calls.Wait()
	return failed
}
