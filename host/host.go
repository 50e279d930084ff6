package host

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Host activates plugins on their queues and delivers to them. All methods are safe for concurrent use.
type Host struct {
	cfg         Config
	life        lifecycle
	tasks       taskGroup
	limitedLog  *rateLimitedLog
	outcomes    *outcomeLog
	roundTrip   roundTrip
	clock       clock
	poller      poller
	maintenance maintenance
	restorer    restorer
	spares      spares
	heartbeat   heartbeat
	opening     chan struct{} // semaphore: one token per reader being opened
	readers     readerCount
	ran         atomic.Bool

	mu       sync.RWMutex        // guards the next three
	monitors map[string]*monitor // by queue
	order    []*monitor          // as configured; replaced, never modified
	draining bool
}

// New checks cfg and returns a Host that does nothing until Run. ErrConfig names every problem.
func New(cfg Config) (*Host, error) {
	cfg = cfg.withDefaults()
	if err := cfg.validate(); err != nil {
		return nil, err
	}
	return newHost(cfg), nil
}

// Run activates and delivers until ctx ends, and then drains: running attempts may finish within Config.Drain and are settled, and prefetched units
// are released uncounted. It returns nil after a drain, also when that cancelled attempts, ErrAbandoned when an attempt did not end although it was
// cancelled, and ErrRan when the host has run before.
func (h *Host) Run(ctx context.Context) error {
	if h.ran.Swap(true) {
		return ErrRan
	}
	kept := context.WithoutCancel(ctx)
	calls, endCalls := context.WithCancel(kept)
	guests, endGuests := context.WithCancelCause(kept)
	settling, endSettling := context.WithCancel(kept)
	defer endSettling()
	defer endCalls()
	defer endGuests(nil)
	h.life.receiving, h.life.calls, h.life.settling, h.life.guests = ctx, calls, settling, guests
	h.life.started.Store(true)
	h.warnUnread(h.allMonitors())
	defer h.heartbeat.start(ctx)()
	h.tasks.start(func() { h.listen(ctx) })
	h.tasks.start(func() { h.poller.run(ctx) })
	h.tasks.start(func() { h.maintenance.run(ctx) })
	h.tasks.start(func() { h.restorer.run(ctx) })
	h.tasks.start(func() { h.outcomes.run(ctx) })
	h.tasks.start(func() { h.spares.run(ctx) })
	<-ctx.Done()
	return h.drain(endCalls, endSettling, endGuests)
}

// drain ends a run. The readers stop receiving first, calls under way end a little later, and attempts last. What is left then has settleLimit to
// settle, and as long again to close its reader.
func (h *Host) drain(endCalls, endSettling context.CancelFunc, endGuests context.CancelCauseFunc) error {
	h.mu.Lock()
	h.draining = true
	h.mu.Unlock()
	running := 0
	for _, m := range h.allMonitors() {
		running += m.running()
		m.drain()
	}
	h.cfg.Log.Info("host is draining", slog.Int("running", running), slog.Duration("at_most", max(h.cfg.Drain, 0)))
	calls := time.AfterFunc(settleLimit, endCalls)
	guests := time.AfterFunc(max(h.cfg.Drain, 0), func() {
		h.warnOfInterruptions()
		endGuests(fmt.Errorf("host: the drain timed out after %v: %w", h.cfg.Drain, context.Canceled))
	})
	late := time.AfterFunc(h.cfg.Drain-settleLimit, func() { h.life.lateInDrain.Store(true) })
	settling := time.AfterFunc(max(h.cfg.Drain, settleLimit), endSettling)
	defer late.Stop()
	defer settling.Stop()
	defer calls.Stop()
	defer guests.Stop()
	defer h.outcomes.summarize()
	if !h.tasks.wait(max(h.cfg.Drain, 0) + 2*settleLimit) {
		return fmt.Errorf("%w: %s", ErrAbandoned, h.left())
	}
	if h.life.unreleased.Load() {
		h.cfg.Log.Warn("host has stopped without releasing all of its messages")
		return nil
	}
	h.cfg.Log.Info("host has drained")
	return nil
}

// warnOfInterruptions names the attempts that the end of the drain is about to stop.
func (h *Host) warnOfInterruptions() {
	for _, m := range h.allMonitors() {
		if running := m.running(); running > 0 {
			h.cfg.Log.Warn("the drain has timed out, so running attempts are interrupted and will be repeated uncounted; to let them finish, raise host.drain",
				slog.String("plugin", m.name), slog.String("queue", m.queue), slog.Int("attempts", running), slog.Duration("drain", max(h.cfg.Drain, 0)))
		}
	}
}

// left describes the attempts that are still running.
func (h *Host) left() string {
	var all []string
	for _, m := range h.allMonitors() {
		if n := m.running(); n > 0 {
			all = append(all, fmt.Sprintf("%d of plugin %s on queue %s", n, m.name, m.queue))
		}
	}
	if len(all) == 0 {
		return "no attempt is running, but a call has not returned; if Redis is not responding, " +
			"attempts that were not committed or released will count as HostCrash"
	}
	return "attempts still running: " + strings.Join(all, ", ")
}

// warnUnread logs a warning for each queue that may have no reader (AC-1: warning 9648).
func (h *Host) warnUnread(monitors []*monitor) {
	for _, m := range monitors {
		if m.maxSlots() == 0 {
			m.warn("max_queue_readers is 0: no reader will be started")
		}
	}
}

// Activate turns activation of queue on or off (AC-17). When off, running attempts finish and nothing new is received.
// When on, a reader starts at once if work is waiting. It returns ErrNoPlugin if no plugin serves queue.
func (h *Host) Activate(queue string, on bool) error {
	m, err := h.monitor(queue)
	if err != nil {
		return err
	}
	m.pause(!on)
	return nil
}

// SetMaxReaders changes max_queue_readers of queue (AC-17): 0 stops activation. Running attempts continue. It returns
// ErrNoPlugin, or ErrConfig for a number outside 0…MaxReadersLimit.
func (h *Host) SetMaxReaders(queue string, n int) error {
	m, err := h.monitor(queue)
	if err != nil {
		return err
	}
	if n < 0 || n > MaxReadersLimit {
		return fmt.Errorf("%w: max readers %d is outside 0…%d", errConfig, n, MaxReadersLimit)
	}
	m.setMax(n)
	return nil
}

// SetRunner replaces the runner of queue between attempts and returns the old one. Running attempts finish on the old runner, which the
// caller may Close at once. A plugin suspended after a fault is retried at once. It returns ErrNoPlugin if no plugin serves queue.
func (h *Host) SetRunner(queue string, r Runner) (old Runner, err error) {
	m, err := h.monitor(queue)
	if err != nil {
		return nil, err
	}
	return m.setRunner(r), nil
}

// EndBatchWait runs the messages of queue that wait for a batch on this host, without waiting for more.
func (h *Host) EndBatchWait(queue string) {
	if m, err := h.monitor(queue); err == nil {
		m.endBatchWait()
	}
}

// EndBackoffs soon retries the messages that this host postponed for an unavailable destination, including those that wait for a Retry-After.
func (h *Host) EndBackoffs() {
	for _, m := range h.allMonitors() {
		m.endBackoffs()
	}
}

// Monitors returns all queue monitors, sorted by queue. Safe for concurrent use, before, during and after Run.
func (h *Host) Monitors() []MonitorInfo {
	monitors := h.allMonitors()
	infos := make([]MonitorInfo, 0, len(monitors))
	for _, m := range monitors {
		infos = append(infos, m.info())
	}
	slices.SortFunc(infos, func(a, b MonitorInfo) int { return strings.Compare(a.Queue, b.Queue) })
	return infos
}

// Heartbeat publishes the host's monitors and waits for the broker. Call it before Run if the host must be listed as soon as it reports ready.
// A failure is logged, and Run retries. Without Config.Hosts it does nothing.
func (h *Host) Heartbeat(ctx context.Context) {
	if h.cfg.Hosts != nil {
		h.heartbeat.publish(ctx, time.Now())
	}
}

// RequestHeartbeat has a running host publish its changes now instead of at the next interval. It never blocks.
func (h *Host) RequestHeartbeat() { h.heartbeat.requested.send() }

func (h *Host) monitor(queue string) (*monitor, error) {
	m, ok := h.monitorOf(queue)
	if !ok {
		return nil, noPlugin(queue)
	}
	return m, nil
}

func noPlugin(queue string) error { return fmt.Errorf("%w: %s", errNoPlugin, queue) }

// wake handles the broker's wake-up for a queue, or for all queues if queue is "".
func (h *Host) wake(queue string) {
	if queue == "" {
		h.poller.pollNow()
		return
	}
	if m, ok := h.monitorOf(queue); ok {
		m.wake(false)
	}
}
