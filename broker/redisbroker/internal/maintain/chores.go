package maintain

import (
	"context"
	"errors"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// ChoresAtOnce is how many chores of one pool run side by side. A node is called by three pools (its queues' own chores, transmissions, and
// those that wait for replicas): together they leave readers some of the client's connections.
const ChoresAtOnce = 8

// chore is a piece of maintenance that takes several calls and holds up nothing else: a node, or something of one queue.
type chore struct{ again bool } // it was asked for while it ran

// choreFunc does a chore and adds to the report what it did.
type choreFunc func(context.Context, *broker.MaintenanceReport) error

// start begins a chore of a queue unless it runs already; then it runs once more.
func (m *Maintainer) start(ctx context.Context, prefix, what string, do choreFunc) {
	m.startIn(ctx, "chores of "+m.conn.HomeOf(ctx, prefix), prefix, what, do)
}

// startIn is start for a chore of another pool than that of the queue's node. Chores that may all wait for the same share one, and take no
// places from others.
func (m *Maintainer) startIn(ctx context.Context, pool, prefix, what string, do choreFunc) {
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.state.start(ctx, m.state.pool(pool), what+" "+prefix, func(ctx context.Context, rep *broker.MaintenanceReport) {
		err := do(ctx, rep)
		if err == nil {
			m.worked(prefix, what)
			return
		}
		_ = m.queueFailed(ctx, prefix, what, err) // what is wrong with a node is said by its own chore
		if now, ok := m.conn.KnownClock(m.conn.HomeOf(ctx, prefix)); ok {
			m.planDue(prefix, now.Add(againAfter).UnixMilli())
		}
	})
}

// pool returns the places of a pool; k.mu is held.
func (k *agenda) pool(name string) chan struct{} {
	p := k.pools[name]
	if p == nil {
		p = make(chan struct{}, ChoresAtOnce)
		k.pools[name] = p
	}
	return p
}

// start runs do in the background when pool has a place; nil always has. k.mu is held. It ends with ctx, that of the pass, or when the client is
// closed.
func (k *agenda) start(ctx context.Context, pool chan struct{}, name string, do func(context.Context, *broker.MaintenanceReport)) {
	if c := k.chores[name]; c != nil {
		c.again = true
		return
	}
	c := &chore{}
	k.chores[name] = c
	k.running.Go(func() {
		if pool != nil {
			pool <- struct{}{}
			defer func() { <-pool }()
		}
		for more := true; more; {
			var rep broker.MaintenanceReport
			if ctx.Err() == nil {
				do(ctx, &rep)
			}
			k.did(&rep)
			k.mu.Lock()
			if more = c.again && ctx.Err() == nil; !more {
				delete(k.chores, name)
			}
			c.again = false
			k.mu.Unlock()
		}
		k.stir()
	})
}

// troubles are the queues and nodes that could not be kept: what failed there → how.
type troubles map[string]map[string]string

// everything stands for all that can fail at a queue.
const everything = ""

// againAfter is the pause after a chore that failed.
const againAfter = time.Second

// say notes how something went, and returns whether that changed: it fails in another way, or all of it works again.
func (t troubles) say(who, what string, err error) bool {
	if err == nil {
		if t[who] == nil {
			return false
		}
		if delete(t[who], what); len(t[who]) > 0 && what != everything {
			return false
		}
		delete(t, who)
		return true
	}
	if t[who] == nil {
		t[who] = map[string]string{}
	}
	old := t[who][what]
	t[who][what] = err.Error()
	return old != err.Error()
}

// worked notes that something of a queue could be done.
func (m *Maintainer) worked(prefix, what string) {
	m.clearFailure(prefix, what)
	queue := m.conn.Keys().QueueOf(prefix)
	m.state.mu.Lock()
	again := len(m.state.troubles) > 0 && m.state.say("queue "+queue, what, nil)
	m.state.mu.Unlock()
	if again {
		m.conn.Log("housekeeping of a queue works again", "queue", queue)
	}
}

// queueFailed says once what is wrong with a queue. An error that is not the queue's own but that of its server is returned.
func (m *Maintainer) queueFailed(ctx context.Context, prefix, what string, err error) error {
	err = m.conn.Fault(what, err)
	m.recordFailure(ctx, prefix, what, err)
	nodeDown := errors.Is(err, broker.ErrUnreachable) && !server.Migrating(err)
	if ctx.Err() != nil || nodeDown || errors.Is(err, broker.ErrQuota) || errors.Is(err, broker.ErrRights) ||
		errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	queue := m.conn.Keys().QueueOf(prefix)
	m.state.mu.Lock()
	changed := m.state.say("queue "+queue, what, err)
	m.state.mu.Unlock()
	if changed {
		m.conn.Log("housekeeping of a queue fails; the others go on", "queue", queue, "error", err)
	}
	return nil
}

// dueAnswered goes on from one of many answers of due. It returns an error when the node has failed.
func (m *Maintainer) dueAnswered(ctx context.Context, prefix string, a conn.AnswerOf) error {
	if a.Err != nil {
		return m.queueFailed(ctx, prefix, "due", a.Err)
	}
	m.worked(prefix, "due")
	d, ok := promote.ParseDue(conn.ToStrings(a.Value))
	if !ok { // a look finds out what became of the queue
		return nil
	}
	if d.Promoted > 0 {
		m.state.did(&broker.MaintenanceReport{Promoted: d.Promoted, Ready: []string{m.conn.Keys().PathOf(prefix)}})
	}
	m.noteBlocked(prefix, d.Blocked)
	m.planDue(prefix, d.Next)
	if topic := m.conn.Keys().QueueOf(prefix); m.dir.Now().Topics.Is(topic) && !record.IsSubQueue(prefix) {
		m.shareOut(ctx, topic)
	}
	if d.Transmits {
		m.startTransmissions(ctx, prefix)
	}
	switch {
	case len(d.Dead)+len(d.Fired) > 0 || d.SetBack:
		m.followUp(ctx, prefix, &d)
	case d.More:
		m.dueAgain(ctx, prefix)
	}
	return nil
}

// Published has what a handler has sent to a topic shared out by the client that committed it, at once and whether or not it keeps house.
func (m *Maintainer) Published(topic string) { m.shareOut(m.conn.Life(), topic) }

func (m *Maintainer) shareOut(ctx context.Context, topic string) {
	m.start(ctx, m.conn.Keys().Prefix(topic), "what waits at the topic", func(ctx context.Context, _ *broker.MaintenanceReport) error {
		return m.promoter.ShareOut(ctx, topic)
	})
}

// dueAgain has due called again in this pass, when the others have had their turn.
func (m *Maintainer) dueAgain(ctx context.Context, prefix string) {
	node := m.conn.HomeOf(ctx, prefix)
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.state.node(node).todo[prefix] = true
}

// AwaitChores waits for the chores that run.
func (m *Maintainer) AwaitChores() { m.state.running.Wait() }
