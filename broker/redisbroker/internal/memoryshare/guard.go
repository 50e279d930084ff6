package memoryshare

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/inspect"
	"parley/internal/model"
)

const (
	leastStep     = 256 << 10 // of growth: less is not told from the noise of an estimate
	unlimitedStep = 4 << 20   // without a maxmemory, which may be set at any time
	stepsInRoom   = 64        // so that many hosts can each take a step at once

	effectBytes  = 400 // what Redis needs for an effect, beside its texts
	messageBytes = 100 // the least that it frees for a message, beside its body

	// releaseFor is long enough to release what a stopped plugin has prefetched. Redis gives it no more.
	releaseFor = 250 * time.Millisecond

	pollEvery          = time.Second
	pollUnlimitedEvery = 10 * time.Second
)

// Guard watches the plugins of one namespace. It is a maintain.NamespaceTask.
type Guard struct {
	dir      *catalog.Directory
	checker  checker // only the one running check uses it
	pending  pending
	nextPoll atomic.Int64
	stopped  sync.Map // plugin → until when its units are released

	mu         sync.Mutex // guards the rest
	next       *round
	step       int64 // the growth after which a round is checked
	isChecking bool
}

// round is what plugins have added between two checks.
type round struct {
	added  map[string]int64
	total  int64
	isPoll bool

	done     chan struct{} // closed once the rest is set
	rejected map[string]bool
	hasLimit bool // some node has a maxmemory
	err      error
}

func newRound() *round {
	return &round{added: map[string]int64{}, done: make(chan struct{}), rejected: map[string]bool{}}
}

// New returns a Guard that is due at once.
func New(conn *conn.Client, dir *catalog.Directory, queues *inspect.Queues) *Guard {
	g := &Guard{dir: dir, next: newRound(), step: leastStep, pending: pending{bytes: map[holder]pendingBytes{}}}
	g.checker = checker{conn: conn, dir: dir, queues: queues, pending: &g.pending}
	g.checker.onStopped = func(plugin string) { g.stopped.Store(plugin, time.Now().Add(releaseFor)) }
	return g
}

// MayStart reports false for a plugin that has just been stopped.
func (g *Guard) MayStart(plugin string) bool {
	until, isStopped := g.stopped.Load(plugin)
	if isStopped && time.Now().After(until.(time.Time)) {
		g.stopped.CompareAndDelete(plugin, until)
		return true
	}
	return !isStopped
}

// MaySettle counts an attempt before it is settled. A plugin that adds faster than the checks follow waits for one. It reports false if the attempt
// must be released, because it would take too much of what is left.
func (g *Guard) MaySettle(ctx context.Context, plugin string, reader any, s *model.Settlement) bool {
	bytes := growthOf(s)
	if bytes <= 0 {
		return true
	}
	g.pending.add(holder{plugin, nil}, bytes)
	defer g.pending.add(holder{plugin, nil}, -bytes)
	if r, mustWait := g.count(plugin, bytes); mustWait {
		select {
		case <-r.done:
			if r.rejected[plugin] {
				return false
			}
		case <-ctx.Done():
		}
	}
	g.pending.add(holder{plugin, reader}, bytes)
	return true
}

// Settling is for a reader that begins a turn. It calls settled when that has ended.
func (g *Guard) Settling(plugin string, reader any) (settled func()) {
	bytes := g.pending.of(holder{plugin, reader})
	return func() { g.pending.add(holder{plugin, reader}, -bytes) }
}

// CountProgress counts the progress of a job, which is stored outside its commit.
func (g *Guard) CountProgress(queue string, progress []byte) {
	if entry, _ := g.dir.Now().Queue(queue); entry.IsPlugin && len(progress) > 0 {
		g.count(queue, int64(len(progress)))
	}
}

// count notes bytes that a plugin adds, and starts a check once all plugins together have added a step. Those with a small part of that need not wait.
func (g *Guard) count(plugin string, bytes int64) (_ *round, mustWait bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	r := g.next
	r.added[plugin] += bytes
	r.total += bytes
	g.checkIfDue()
	return r, r.total >= 2*g.step && r.added[plugin] >= g.step/int64(len(r.added))
}

// growthOf estimates what settling s adds to Redis, less what it frees.
func growthOf(s *model.Settlement) int64 {
	bytes, messages := len(s.FailText)+len(s.Description), s.Unit.Messages
	switch s.Verdict {
	case model.VerdictRelease:
		return 0
	case model.VerdictCommit:
		for i := range messages {
			bytes -= messageBytes + len(messages[i].Body)
		}
	default:
		bytes += effectBytes
	}
	for i := range s.Effects {
		e := &s.Effects[i]
		bytes += effectBytes + len(e.Message.Body) + len(e.Key) + len(e.Value) + len(e.Text)
		for name, value := range e.Message.Properties {
			bytes += len(name) + len(value)
		}
		switch {
		case e.Journal != nil:
			bytes += len(e.Journal.Page)
		case e.Kind == model.EffectPutState || e.Kind == model.EffectDeleteState:
			bytes -= len(s.Unit.State[e.Key])
		case e.SettlesMessage() && e.Index < len(messages):
			bytes += len(messages[e.Index].Body) // it stays
		}
	}
	return int64(bytes)
}

// checkIfDue needs mu.
func (g *Guard) checkIfDue() {
	r := g.next
	if g.isChecking || r.total < g.step && !r.isPoll {
		return
	}
	g.next, g.isChecking = newRound(), true
	go func() {
		step := g.checker.check(r)
		close(r.done)
		g.mu.Lock()
		defer g.mu.Unlock()
		g.step, g.isChecking = step, false
		g.checkIfDue()
	}()
}

// Due implements maintain.NamespaceTask.
func (g *Guard) Due() bool {
	return time.Now().UnixMilli() >= g.nextPoll.Load() && g.dir.Now().HasTemplates()
}

// Run implements maintain.NamespaceTask. It finds growth that no attempt of this host has caused, and renews or removes marks.
func (g *Guard) Run(ctx context.Context) error {
	g.mu.Lock()
	r := g.next
	r.isPoll = true
	g.checkIfDue()
	g.mu.Unlock()
	select {
	case <-r.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	pause := pollEvery
	if !r.hasLimit && r.err == nil {
		pause = pollUnlimitedEvery
	}
	g.nextPoll.Store(time.Now().Add(pause).UnixMilli())
	return r.err
}
