package maintain

import (
	"context"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/define"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/transmit"
	"parley/broker/redisbroker/internal/wake"
)

// Maintainer does the maintenance of a namespace: what is due, transmissions, dead readers, lost queues.
type Maintainer struct {
	hub         *wake.Hub
	conn        *conn.Client
	dir         *catalog.Directory
	promoter    *promote.Promoter
	schedules   *define.Schedules
	definer     *define.Definer
	restorer    *define.Restorer
	transmitter *transmit.Transmitter

	namespaceTasks map[string]NamespaceTask

	passMu    sync.Mutex // one pass at a time
	state     agenda
	blockages blockages

	serverChanged func()
}

// NewMaintainer returns one that has done nothing yet.
func NewMaintainer(hub *wake.Hub, conn *conn.Client, dir *catalog.Directory, promoter *promote.Promoter, schedules *define.Schedules, definer *define.Definer, restorer *define.Restorer, transmitter *transmit.Transmitter) *Maintainer {
	return &Maintainer{hub: hub, conn: conn, dir: dir, promoter: promoter, schedules: schedules, definer: definer, restorer: restorer, transmitter: transmitter, state: newAgenda(), blockages: blockages{tasks: map[string]map[string]bool{}}}
}

// agenda is what the maintenance of this client remembers between passes.
type agenda struct {
	mu     sync.Mutex             // guards everything below, and the nodes
	nodes  map[string]*nodeAgenda // by address; "" on a server that is no Cluster
	looked time.Time              // when a look at every queue began last
	anew   bool                   // look at every queue in the next pass
	hinted bool                   // look at none that is not known to be due: set by tests
	chores map[string]*chore      // that run, by name
	pools  map[string]chan struct{}
	troubles

	followUps map[string][]*promote.DueReply // by key prefix: replies that wait for followUp
	rep       broker.MaintenanceReport       // what was done since the last pass ended
	tried     map[string]bool                // nodes that were called in this pass
	failed    map[string]error               // those of them that could not be kept

	changed chan struct{}  // capacity 1: a chore ended, or something is due that was not known
	running sync.WaitGroup // chores
}

const (
	// sweepEvery is less than the 5 s in which a look is thorough (scripts/look.lua), so that each queue has one of those in 30 s.
	sweepEvery = 4 * time.Second
	// PassPatience is how long a pass waits for its chores. What takes longer goes on beside the next ones.
	PassPatience = time.Second
)

func newAgenda() agenda {
	return agenda{
		nodes: map[string]*nodeAgenda{}, chores: map[string]*chore{}, pools: map[string]chan struct{}{}, troubles: troubles{},
		tried: map[string]bool{}, failed: map[string]error{}, changed: make(chan struct{}, 1), followUps: map[string][]*promote.DueReply{},
	}
}

// HintDue notes that something of prefix is due at ms: published by the script that arranged it.
func (m *Maintainer) HintDue(prefix string, ms int64) {
	m.planDue(prefix, ms)
	m.state.stir()
}

// Woken notes that messages wait at prefix, when that is a topic: nobody receives them there.
func (m *Maintainer) Woken(prefix string) {
	if m.dir.Now().Topics.Is(m.conn.Keys().QueueOf(prefix)) && !record.IsSubQueue(prefix) {
		m.HintDue(prefix, promote.AtOnce)
	}
}

// planDue notes when due has to be called for prefix, unless that is sooner already. 0 is never.
func (m *Maintainer) planDue(prefix string, ms int64) {
	if ms == 0 {
		return
	}
	node := m.conn.HomeOf(m.conn.Life(), prefix)
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.state.node(node).plan(prefix, ms)
}

// forgetDues has the next pass look at every queue: what was known to be due may be what the server has lost, and hints may have been missed.
func (k *agenda) forgetDues() {
	k.mu.Lock()
	k.anew = true
	k.mu.Unlock()
	k.stir()
}

func (k *agenda) stir() {
	select {
	case k.changed <- struct{}{}:
	default:
	}
}

// node returns the node of that name; k.mu is held.
func (k *agenda) node(name string) *nodeAgenda {
	n := k.nodes[name]
	if n == nil {
		n = newNodeAgenda()
		k.nodes[name] = n
	}
	return n
}

// Maintain implements broker.Maintainer. Queues with something due, as far as is known, are kept; all of them are looked at every sweepEvery. Each
// node of a Cluster, each queue and each transmission stream is on its own feet: a pass waits for none longer than passPatience.
func (m *Maintainer) Maintain(ctx context.Context) (broker.MaintenanceReport, error) {
	m.passMu.Lock()
	defer m.passMu.Unlock()
	m.hub.Begin()
	if err := m.maintainDefinitions(ctx); err != nil {
		return m.state.report(), err
	}
	m.startNamespaceTasks(ctx)
	m.unsee(ctx)
	m.state.begin()
	patience := time.NewTimer(PassPatience)
	defer patience.Stop()
	enough := patience.C
	if m.conn.TestsTime() { // a test's clock stands still, so that a pass can do everything
		enough = nil
	}
	for waits := true; waits && m.startNodes(ctx) && (enough == nil || !m.state.tells()); {
		select {
		case <-m.state.changed:
		case <-time.After(m.state.untilDue(m.conn)):
		case <-enough:
			waits = false
		case <-ctx.Done():
			waits = false
		}
	}
	return m.endPass(ctx)
}

// untilDue is how long a pass may wait for its chores before the next thing is due.
func (k *agenda) untilDue(clock *conn.Client) time.Duration {
	k.mu.Lock()
	defer k.mu.Unlock()
	left := PassPatience
	for name, n := range k.nodes {
		if now, ok := clock.KnownClock(name); ok && n.soonest > now.UnixMilli() {
			left = min(left, time.UnixMilli(n.soonest).Sub(now))
		}
	}
	return left
}

// begin forgets what the last pass was about.
func (k *agenda) begin() {
	k.mu.Lock()
	defer k.mu.Unlock()
	clear(k.tried)
	clear(k.failed)
	for _, n := range k.nodes {
		clear(n.served)
		n.asked = false
	}
}

// tells says that messages became deliverable. A pass ends then, though chores go on: the host has to know, in case the wake-up was lost.
func (k *agenda) tells() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.rep.Ready) > 0
}

// report takes what was done since it was called last.
func (k *agenda) report() broker.MaintenanceReport {
	k.mu.Lock()
	defer k.mu.Unlock()
	rep := k.rep
	k.rep = broker.MaintenanceReport{}
	return rep
}

// did adds what a chore did.
func (k *agenda) did(rep *broker.MaintenanceReport) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.rep.Promoted += rep.Promoted
	k.rep.Transmitted += rep.Transmitted
	k.rep.DeadReaders = append(k.rep.DeadReaders, rep.DeadReaders...)
	for _, q := range rep.Ready {
		if n := len(k.rep.Ready); n == 0 || k.rep.Ready[n-1] != q { // one with much that is due is named step by step
			k.rep.Ready = append(k.rep.Ready, q)
		}
	}
	k.rep.Repaired = append(k.rep.Repaired, rep.Repaired...)
}

// maintainDefinitions sees to what the whole namespace has in common. On a Cluster that is on one of the nodes; while it is away what is known is
// used.
func (m *Maintainer) maintainDefinitions(ctx context.Context) error {
	keep := func(ctx context.Context, rep *broker.MaintenanceReport) error {
		if err := m.dir.Fresh(ctx); err != nil {
			return err
		}
		return m.restorer.RestoreDefinitions(ctx, rep)
	}
	if m.conn.Clustered() && m.dir.Now().IsRead() {
		m.state.mu.Lock()
		defer m.state.mu.Unlock()
		m.state.start(ctx, nil, "definitions", func(ctx context.Context, rep *broker.MaintenanceReport) {
			_ = keep(ctx, rep) // they are asked for again in the next pass; what is wrong with the node is said by its own chore
		})
		return nil
	}
	var rep broker.MaintenanceReport
	err := keep(ctx, &rep)
	m.state.did(&rep)
	return err
}

// unsee has every queue looked at when that is due.
func (m *Maintainer) unsee(ctx context.Context) {
	m.state.mu.Lock()
	due := m.state.anew || !m.state.hinted && (m.conn.TestsTime() || time.Since(m.state.looked) >= sweepEvery)
	m.state.anew = false
	m.state.mu.Unlock()
	if !due {
		return
	}
	names := m.dir.Now().QueueNames()
	prefixes := make([]string, len(names))
	for i, name := range names {
		prefixes[i] = m.conn.Keys().Prefix(name)
	}
	m.forwardDeadLetters(ctx, names)
	parts := m.conn.ByNode(ctx, prefixes)
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.state.looked = time.Now()
	for name, part := range parts {
		m.state.node(name).lookLater(part)
	}
}

// endPass says what the pass did, and when the next one has something to do. It returns an error when no node could be kept.
func (m *Maintainer) endPass(ctx context.Context) (broker.MaintenanceReport, error) {
	rep := m.state.report()
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	rep.Next = m.state.nextPass(m)
	if ctx.Err() != nil {
		return rep, ctx.Err()
	}
	for _, err := range m.state.failed {
		if len(m.state.failed) == len(m.state.tried) {
			return rep, err
		}
	}
	for name := range m.state.tried {
		if err := m.state.failed[name]; !m.state.say("node "+name, "", err) {
			continue
		} else if err != nil {
			m.conn.Log("housekeeping of a node fails; the others go on", "node", name, "error", err)
		} else {
			m.conn.Log("housekeeping of a node works again", "node", name)
		}
	}
	return rep, nil
}

// nextPass is when the first thing is due on a node that works, or the next look at every queue; k.mu is held.
func (k *agenda) nextPass(b *Maintainer) time.Time {
	var next time.Time
	for name, n := range k.nodes {
		if k.failed[name] != nil {
			continue
		}
		if at := time.UnixMilli(n.soonest); n.soonest != 0 && (next.IsZero() || at.Before(next)) {
			next = at
		}
		if now, ok := b.conn.SeenClock(name); ok {
			if at := now.Add(sweepEvery - time.Since(k.looked)); next.IsZero() || at.Before(next) {
				next = at
			}
		}
	}
	return next
}

// Missed is called when hints may have been missed, or lead to a server with another history.
func (m *Maintainer) Missed() {
	m.dir.Forget()
	m.state.forgetDues()
}

// nodeDone notes how keeping a node went. It is said when the pass ends, since one server alone is what the pass returns.
func (k *agenda) nodeDone(ctx context.Context, node string, err error) {
	if ctx.Err() != nil {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	k.tried[node] = true
	if err != nil {
		k.failed[node] = err
	}
}
