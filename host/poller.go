package host

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"parley/broker"
)

// Sweeper makes polling idle queues cheap.
type Sweeper interface {
	// Sweep checks queues without opening readers. It marks those with nothing deliverable, so that the next arrival wakes
	// their readers, and returns those that have work or whose state is unknown. It skips queues that are off. If a queue
	// does not exist, it returns its findings and an error that wraps broker.ErrUnknownEntity.
	Sweep(ctx context.Context, queues []string) ([]string, error)
}

// sweepChunk is the number of queues in one call of a Sweeper.
const sweepChunk = 1000

// poller polls queues without a reader, because a wake-up may have been lost. It also wakes monitors at a time they ask for.
type poller struct {
	sweeper        Sweeper
	interval       time.Duration
	monitors       func() []*monitor
	monitorOf      func(queue string) (*monitor, bool)
	onUnknownQueue func()
	log            *rateLimitedLog

	requests    signal             // poll every queue now
	rescheduled signal             // scheduled has grown
	turns       map[*monitor]int64 // how many turns the readers of each monitor had made at the last poll

	mu        sync.Mutex // guards scheduled
	scheduled map[*monitor]wakeUp
}

// pollNow has every queue polled. It never blocks.
func (p *poller) pollNow() { p.requests.send() }

// schedule arranges to wake m at next: after a backoff, or when the limit may leave it a slot.
func (p *poller) schedule(m *monitor, next wakeUp) {
	p.mu.Lock()
	p.scheduled[m] = next
	p.mu.Unlock()
	p.rescheduled.send()
}

// run polls until ctx ends.
func (p *poller) run(ctx context.Context) {
	for _, m := range p.monitors() {
		if m.hasDatabase() { // its reader must register the database with the broker before the first job, whose delivery Redis may lose
			m.wake(true)
		}
	}
	p.poll(ctx)
	tick := time.Tick(p.interval)
	for {
		untilNext := p.wakeScheduled(ctx, time.Now())
		select {
		case <-ctx.Done():
			return
		case <-time.After(untilNext):
		case <-p.rescheduled:
		case <-tick:
			p.poll(ctx)
		case <-p.requests:
			p.poll(ctx)
		}
	}
}

// wakeScheduled wakes the monitors whose time has come, and returns how long until the next.
func (p *poller) wakeScheduled(ctx context.Context, now time.Time) time.Duration {
	var due []*monitor
	var dueIfWork []string
	next := time.Hour
	p.mu.Lock()
	for m, w := range p.scheduled {
		if left := w.at.Sub(now); left > 0 {
			next = min(next, left)
			continue
		}
		if w.ifWork {
			dueIfWork = append(dueIfWork, m.queue)
		} else {
			due = append(due, m)
		}
		delete(p.scheduled, m)
	}
	p.mu.Unlock()
	for _, m := range due {
		m.wake(true)
	}
	p.pollReady(ctx, dueIfWork)
	return next
}

// poll checks the idle queues.
func (p *poller) poll(ctx context.Context) { p.wakeThoseWithWork(ctx, p.idleQueues()) }

// pollReady checks queues that became ready. The broker's notification may have been lost, and a waiting reader may close before it polls
// again.
func (p *poller) pollReady(ctx context.Context, queues []string) {
	var idle []string
	for _, q := range queues {
		switch m, ok := p.monitorOf(q); {
		case !ok:
		case m.idle():
			idle = append(idle, q)
		default:
			m.wake(true)
		}
	}
	p.wakeThoseWithWork(ctx, idle)
}

// idleQueues returns the queues without a reader. It wakes a monitor whose readers made no turn since the last poll, since their handlers
// take long and the queue has gone unchecked.
func (p *poller) idleQueues() []string {
	monitors, lastTurns := p.monitors(), p.turns
	p.turns = make(map[*monitor]int64, len(lastTurns))
	idle := make([]string, 0, len(monitors))
	now := time.Now()
	for _, m := range monitors {
		m.trimInstances(now)
		if m.idle() {
			idle = append(idle, m.queue)
			continue
		}
		turns := m.turns()
		if before, ok := lastTurns[m]; ok && before == turns {
			m.wake(true)
		}
		p.turns[m] = turns
	}
	return idle
}

// wakeThoseWithWork wakes the monitors of the idle queues that have work.
func (p *poller) wakeThoseWithWork(ctx context.Context, idle []string) {
	for queues := range slices.Chunk(idle, sweepChunk) {
		if ctx.Err() != nil {
			return
		}
		p.sweep(ctx, queues)
	}
}

// sweep wakes the monitors of those queues that the sweeper names.
func (p *poller) sweep(ctx context.Context, queues []string) {
	found, err := p.sweeper.Sweep(ctx, queues)
	// Hosts that open readers in the same order would lose every queue to the one that is slightly ahead.
	rand.Shuffle(len(found), func(i, j int) { found[i], found[j] = found[j], found[i] })
	for _, q := range found {
		if m, ok := p.monitorOf(q); ok {
			m.wake(true)
		}
	}
	if errors.Is(err, broker.ErrUnknownEntity) {
		p.onUnknownQueue()
	} else if err != nil && ctx.Err() == nil {
		p.log.write(slog.LevelError, "sweep", "failed to poll idle queues", slog.Any("error", err))
	}
}
