package placement

import (
	"context"
	"sync"
	"time"
)

const (
	// readerDelay is short because the hosts would share a short burst unevenly after 10 ms.
	readerDelay = 5 * time.Millisecond
	// quietTime without a wake-up makes a queue of the config file quiet. If all its wake-ups were delayed, steady light load would gather on one host.
	quietTime = time.Second

	loadDelay        = time.Second // for each of the first hosts before this one
	longestLoadDelay = 5 * time.Second
	busyRecheck      = time.Second // the longest pause between two checks of a queue that has nothing for another host yet

	checksAtOnce = 16
)

// Wakes implements model.Waker for the host's readers. It delays the wake-ups of quiet queues that another host should take, and drops them if that has.
func (p *Placement) Wakes(ctx context.Context, wake func(queue string)) error {
	w := &watch{Placement: p, ctx: ctx, act: wake, timers: map[string]*time.Timer{}}
	return p.waker.Wakes(ctx, func(queue string) {
		if p.readsLater(queue, time.Now()) {
			w.checkAfter(queue, readerDelay, true)
		} else {
			wake(queue)
		}
	})
}

func (p *Placement) readsLater(queue string, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last, isOfFile := p.wokenAt[queue]; isOfFile {
		p.wokenAt[queue] = now
		return now.Sub(last) >= quietTime && p.rank(p.fileGroup, queue) > 0
	}
	return p.loaded[queue] && p.rank(groupOf(p.templateOf(queue).Name), queue) > 0
}

// Loads decides when the host loads a template's plugin that may have work.
type Loads struct{ watch watch }

// Loads returns a Loads that calls recruit, until ctx ends, with each plugin whose work the hosts before this one have left waiting.
func (p *Placement) Loads(ctx context.Context, recruit func(plugin string)) *Loads {
	return &Loads{watch{Placement: p, ctx: ctx, act: recruit, timers: map[string]*time.Timer{}, needsFreeWorker: true}}
}

// Woken reports whether the host should load a plugin at once for a wake-up. Otherwise it may be recruited later. It does not block.
func (l *Loads) Woken(plugin string) bool { return l.isFirst(plugin, true) }

// Polled is Woken for work that a poll has found.
func (l *Loads) Polled(plugin string) bool { return l.isFirst(plugin, false) }

func (l *Loads) isFirst(plugin string, isWakeUp bool) bool {
	p := l.watch.Placement
	p.mu.Lock()
	t, isLoaded := p.templateOf(plugin), p.loaded[plugin]
	rank := p.rank(groupOf(t.Name), plugin)
	p.mu.Unlock()
	switch {
	case rank == 0 || isLoaded:
	case rank <= Provers:
		l.watch.checkAfter(plugin, time.Duration(rank)*loadDelay, isWakeUp)
	case rank < t.MaxReaders+Provers || !isWakeUp: // the others are needed only if several hosts fail, so a message costs them nothing
		l.watch.checkAfter(plugin, longestLoadDelay, isWakeUp)
	}
	return rank == 0
}

// watch acts on the queues that still have work after a delay.
type watch struct {
	*Placement
	ctx             context.Context
	act             func(queue string)
	needsFreeWorker bool

	timersMu sync.Mutex
	timers   map[string]*time.Timer // by queue, until its check has ended
}

// checkAfter starts the delay again for a wake-up, which proves that the queue has slept since the last one.
func (w *watch) checkAfter(queue string, delay time.Duration, isWakeUp bool) {
	w.timersMu.Lock()
	defer w.timersMu.Unlock()
	if pending := w.timers[queue]; pending != nil {
		if !isWakeUp {
			return
		}
		pending.Stop()
	}
	var timer *time.Timer
	timer = time.AfterFunc(delay, func() {
		isAwake, needsHelp := w.check(queue)
		w.timersMu.Lock()
		isCurrent := w.timers[queue] == timer
		if isCurrent {
			delete(w.timers, queue)
		}
		w.timersMu.Unlock()
		switch {
		case !isCurrent || w.ctx.Err() != nil:
		case needsHelp:
			w.act(queue)
		case isAwake: // so a further message sends no wake-up
			w.checkAfter(queue, min(4*delay, busyRecheck), false)
		}
	})
	w.timers[queue] = timer
}

// check says that a queue needs help if it cannot find out.
func (w *watch) check(queue string) (isAwake, needsHelp bool) {
	ctx, cancel := context.WithTimeout(w.ctx, callLimit)
	defer cancel()
	select {
	case w.checks <- struct{}{}:
		defer func() { <-w.checks }()
	case <-ctx.Done():
		return true, true
	}
	isAwake, hasReady, err := w.store.Backlog(ctx, queue)
	if err != nil || !isAwake || !hasReady || !w.needsFreeWorker {
		return isAwake, err != nil || isAwake && hasReady
	}
	working, err := w.store.WorkingHosts(ctx, queue)
	w.mu.Lock()
	defer w.mu.Unlock()
	return true, err != nil || working < w.templateOf(queue).MaxReaders
}
