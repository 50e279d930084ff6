package maintain

import (
	"context"
	"sync"
	"time"

	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/define"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/transmit"
	"parley/broker/redisbroker/internal/wake"
	"parley/internal/model"
	"parley/internal/system/sleep"
)

// Maintainer runs a namespace's maintenance: due messages and timers, transmissions, dead readers and lost queues.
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

// NewMaintainer returns a Maintainer with an empty agenda.
func NewMaintainer(hub *wake.Hub, conn *conn.Client, dir *catalog.Directory, promoter *promote.Promoter, schedules *define.Schedules, definer *define.Definer, restorer *define.Restorer, transmitter *transmit.Transmitter) *Maintainer {
	return &Maintainer{hub: hub, conn: conn, dir: dir, promoter: promoter, schedules: schedules, definer: definer, restorer: restorer, transmitter: transmitter, state: newAgenda(), blockages: blockages{tasks: map[string]map[string]bool{}}}
}

// agenda is this client's maintenance state between passes.
type agenda struct {
	mu     sync.Mutex             // guards everything below, and the nodes
	nodes  map[string]*nodeAgenda // by address; "" for a standalone server
	looked time.Time              // when the last inspection of all queues began
	anew   bool                   // inspect every queue in the next pass
	hinted bool                   // inspect only queues known to be due; set by tests
	chores map[string]*chore      // running chores, by name
	pools  map[string]chan struct{}
	troubles

	rotation catalog.Rotation
	swept    *catalog.Known       // the catalog at the last sweep
	watched  map[string]time.Time // plugins' queues that are inspected in every sweep → when each last had a new message or a reader

	followUps map[string][]*promote.DueReply // by key prefix: replies that wait for followUp
	rep       model.MaintenanceReport        // what was done since the last pass ended
	tried     map[string]bool                // nodes that were called in this pass
	failed    map[string]error               // nodes whose maintenance failed in this pass

	changed chan struct{}  // capacity 1: a chore ended, or new work is due
	running sync.WaitGroup // chores
}

const (
	// sweepEvery is shorter than the 5 s window in which scripts/look.lua does a thorough check, so that each queue gets one every 30 s.
	sweepEvery = 4 * time.Second
	// PassPatience is how long a pass waits for its chores. Slower ones keep running during later passes.
	PassPatience = time.Second
)

func newAgenda() agenda {
	return agenda{
		nodes: map[string]*nodeAgenda{}, chores: map[string]*chore{}, pools: map[string]chan struct{}{}, troubles: troubles{},
		tried: map[string]bool{}, failed: map[string]error{}, changed: make(chan struct{}, 1), followUps: map[string][]*promote.DueReply{},
		watched: map[string]time.Time{},
	}
}

// HintDue handles a script's notification that prefix has work due at the time ms.
func (m *Maintainer) HintDue(prefix string, ms int64) {
	m.planDue(prefix, ms)
	m.state.stir()
}

// Woken handles a wake-up for prefix. A topic has no receivers and must be fanned out, and a plugin's queue is about to get a reader.
func (m *Maintainer) Woken(prefix string) {
	m.watch(prefix)
	if m.dir.Now().Topics.Is(m.conn.Keys().QueueOf(prefix)) && !record.IsSubQueue(prefix) {
		m.HintDue(prefix, promote.AtOnce)
	}
}

// planDue schedules a due call for prefix at ms, unless one is scheduled earlier. 0 means never.
func (m *Maintainer) planDue(prefix string, ms int64) {
	if ms == 0 {
		return
	}
	node := m.conn.HomeOf(m.conn.Life(), prefix)
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.state.node(node).plan(prefix, ms)
}

// forgetDues makes the next pass inspect every queue, because the server may have lost the known due work and notifications may have been
// missed.
func (k *agenda) forgetDues() {
	k.mu.Lock()
	k.anew = true
	k.mu.Unlock()
	k.stir()
}

func (k *agenda) stir() { sleep.Wake(k.changed) }

// node returns the node of that name; k.mu is held.
func (k *agenda) node(name string) *nodeAgenda {
	n := k.nodes[name]
	if n == nil {
		n = newNodeAgenda()
		k.nodes[name] = n
	}
	return n
}

// Maintain implements model.Maintainer. It maintains the queues known to have due work, and inspects queues every sweepEvery. Cluster nodes,
// queues and transmission streams are handled independently: a pass waits at most PassPatience for any of them.
func (m *Maintainer) Maintain(ctx context.Context) (model.MaintenanceReport, error) {
	m.passMu.Lock()
	defer m.passMu.Unlock()
	m.hub.Begin()
	if err := m.maintainDefinitions(ctx); err != nil {
		return m.state.report(), err
	}
	m.startNamespaceTasks(ctx)
	m.unsee(ctx)
	m.state.begin()

	enough := time.After(PassPatience)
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

// begin resets the per-pass state.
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

// tells reports whether messages became deliverable. The pass then ends while its chores continue, so that the host finds out even if the
// wake-up was lost.
func (k *agenda) tells() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return len(k.rep.Ready) > 0
}

// report returns and resets the results since its last call.
func (k *agenda) report() model.MaintenanceReport {
	k.mu.Lock()
	defer k.mu.Unlock()
	rep := k.rep
	k.rep = model.MaintenanceReport{}
	return rep
}

// did merges a chore's results into the report.
func (k *agenda) did(rep *model.MaintenanceReport) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.rep.Promoted += rep.Promoted
	k.rep.Transmitted += rep.Transmitted
	k.rep.DeadReaders = append(k.rep.DeadReaders, rep.DeadReaders...)
	for _, q := range rep.Ready {
		if n := len(k.rep.Ready); n == 0 || k.rep.Ready[n-1] != q { // a queue with much due work is reported by several steps in a row
			k.rep.Ready = append(k.rep.Ready, q)
		}
	}
	k.rep.Repaired = append(k.rep.Repaired, rep.Repaired...)
}

// maintainDefinitions maintains the namespace-wide keys. On a Cluster they are on one node; while it is unreachable, the cached definitions are
// used.
func (m *Maintainer) maintainDefinitions(ctx context.Context) error {
	keep := func(ctx context.Context, rep *model.MaintenanceReport) error {
		if err := m.dir.Fresh(ctx); err != nil {
			return err
		}
		return m.restorer.RestoreDefinitions(ctx, rep)
	}
	if m.conn.Clustered() && m.dir.Now().IsRead() {
		m.state.mu.Lock()
		defer m.state.mu.Unlock()
		m.state.start(ctx, nil, "definitions", func(ctx context.Context, rep *model.MaintenanceReport) {
			_ = keep(ctx, rep) // the next pass retries; a node's failure is logged by the node's own chore
		})
		return nil
	}
	var rep model.MaintenanceReport
	err := keep(ctx, &rep)
	m.state.did(&rep)
	return err
}

// unsee schedules an inspection of the queues, if one is due.
func (m *Maintainer) unsee(ctx context.Context) {
	m.state.mu.Lock()
	due := m.state.anew || !m.state.hinted && (m.conn.TestsTime() || time.Since(m.state.looked) >= sweepEvery)
	includesIdle := m.state.anew || m.conn.TestsTime()
	m.state.anew = false
	m.state.mu.Unlock()
	if !due {
		return
	}
	names := m.queuesToInspect(includesIdle)
	m.forwardDeadLetters(ctx, names)
	parts := m.conn.ByNode(ctx, m.conn.Keys().Prefixes(names))
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.state.looked = time.Now()
	for name, part := range parts {
		m.state.node(name).lookLater(part)
	}
}

// endPass returns the pass's report, with the time of the next due work. It returns an error if maintenance failed on every node.
func (m *Maintainer) endPass(ctx context.Context) (model.MaintenanceReport, error) {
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

// nextPass returns the earliest due time on a working node, or the time of the next full inspection. The caller holds k.mu.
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

// Missed is called when notifications may have been missed, or the connection may now lead to a server with another history.
func (m *Maintainer) Missed() {
	m.dir.Forget()
	m.state.forgetDues()
}

// nodeDone records the result of a node's maintenance. It is reported when the pass ends, because with a single server
// the error is the pass's own result.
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
