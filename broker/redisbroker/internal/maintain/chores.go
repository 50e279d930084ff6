package maintain

import (
	"context"
	"errors"
	"slices"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// ChoresAtOnce is how many chores of one pool run concurrently. A node is called by three pools (its queues' own chores, transmissions, and
// those that wait for replicas). Together they must leave some of the client's connections to readers.
const ChoresAtOnce = 8

// chore is a background maintenance task for a node or one queue. It may take several calls and blocks no other chore.
type chore struct{ again bool } // requested again while it was running

// choreFunc runs a chore and records its results in the report.
type choreFunc func(context.Context, *model.MaintenanceReport) error

// start begins a chore of a queue unless it runs already; then it runs once more.
func (m *Maintainer) start(ctx context.Context, prefix, what string, do choreFunc) {
	m.startIn(ctx, "chores of "+m.conn.HomeOf(ctx, prefix), prefix, what, do)
}

// startIn is like start, but uses the named pool instead of the node's. Chores that may block on the same cause share a pool, so that they
// do not starve others.
func (m *Maintainer) startIn(ctx context.Context, pool, prefix, what string, do choreFunc) {
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	m.state.start(ctx, m.state.pool(pool), what+" "+prefix, func(ctx context.Context, rep *model.MaintenanceReport) {
		err := do(ctx, rep)
		if err == nil {
			m.worked(prefix, what)
			return
		}
		_ = m.queueFailed(ctx, prefix, what, err) // a node's failure is logged by the node's own chore
		if now, ok := m.conn.KnownClock(m.conn.HomeOf(ctx, prefix)); ok {
			m.planDue(prefix, now.Add(againAfter).UnixMilli())
		}
	})
}

// pool returns a pool's semaphore. The caller holds k.mu.
func (k *agenda) pool(name string) chan struct{} {
	p := k.pools[name]
	if p == nil {
		p = make(chan struct{}, ChoresAtOnce)
		k.pools[name] = p
	}
	return p
}

// start runs do in the background once pool has room; a nil pool is unlimited. do is cancelled with ctx, the pass's context, or when the client
// is closed. The caller holds k.mu.
func (k *agenda) start(ctx context.Context, pool chan struct{}, name string, do func(context.Context, *model.MaintenanceReport)) {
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
			var rep model.MaintenanceReport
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

// troubles records failed maintenance: queue or node → task → error text.
type troubles map[string]map[string]string

// everything is the task name that stands for all tasks of a queue.
const everything = ""

// againAfter is the pause after a chore that failed.
const againAfter = time.Second

// say records a task's result and reports whether it changed: it fails differently, or everything works again.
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

// worked records that a task of a queue succeeded.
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

// queueFailed logs a queue's failure once. If the error is the server's and not the queue's, it returns it instead.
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

// dueAnswered handles one queue's reply in a batch of due calls. It returns an error if the node has failed.
func (m *Maintainer) dueAnswered(ctx context.Context, prefix string, a conn.AnswerOf) error {
	if a.Err != nil {
		return m.queueFailed(ctx, prefix, "due", a.Err)
	}
	m.worked(prefix, "due")
	d, ok := promote.ParseDue(conn.ToStrings(a.Value))
	if !ok { // the next inspection finds out what happened to the queue
		return nil
	}
	if d.Promoted > 0 {
		m.state.did(&model.MaintenanceReport{Promoted: d.Promoted, Ready: []string{m.conn.Keys().PathOf(prefix)}})
	}
	m.noteBlocked(prefix, d.Blocked)
	m.planDue(prefix, d.Next)
	if topic := m.conn.Keys().QueueOf(prefix); m.dir.Now().Topics.Is(topic) && !record.IsSubQueue(prefix) {
		m.shareOut(ctx, topic)
	}
	if d.Transmits {
		m.startTransmissions(ctx, prefix)
	}
	if len(d.Dead)+len(d.Fired) > 0 || d.SetBack || d.Holds != "" {
		m.followUp(ctx, prefix, &d)
	}
	if mustFollowUpFirst := len(d.Dead) > 0 || d.SetBack; d.More && !mustFollowUpFirst {
		m.dueAgain(ctx, prefix)
	}
	return nil
}

// Published makes the client that committed a handler's send to topic fan it out at once, even if that client runs no maintenance.
func (m *Maintainer) Published(topic string) { m.shareOut(m.conn.Life(), topic) }

func (m *Maintainer) shareOut(ctx context.Context, topic string) {
	m.start(ctx, m.conn.Keys().Prefix(topic), "what waits at the topic", func(ctx context.Context, _ *model.MaintenanceReport) error {
		return m.promoter.ShareOut(ctx, topic)
	})
}

// dueAgain schedules another due call for prefix in this pass, after the other queues.
func (m *Maintainer) dueAgain(ctx context.Context, prefix string) {
	node := m.conn.HomeOf(ctx, prefix)
	m.state.mu.Lock()
	defer m.state.mu.Unlock()
	if n := m.state.node(node); !slices.Contains(n.behind, prefix) {
		n.behind = append(n.behind, prefix)
	}
}

// AwaitChores waits for the chores that run.
func (m *Maintainer) AwaitChores() { m.state.running.Wait() }
