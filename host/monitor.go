package host

import (
	"cmp"
	"log/slog"
	"time"

	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
)

// monitor is the queue monitor of one activated queue. It holds the parts that serve the queue, and the Host reaches them only through its methods. See wiring.go.
type monitor struct {
	name, queue string
	plugin      currentPlugin
	database    Database

	activation
	attempts attempts
	reporter reporter

	// Several of those parts use these.
	breaker   circuitBreaker
	pace      pace
	latency   latencyEstimate
	streak    runStreak
	instances idleInstances
	log       *pluginLog
	count     *counters // a reload passes it on, like backoffs
	backoffs  *backoffWatcher
}

func (m *monitor) hasDatabase() bool { return m.database != nil }

func (m *monitor) runner() Runner { return m.plugin.Load().runner }

func (m *monitor) endBackoffs() { m.backoffs.recoverAll() }

func (m *monitor) warn(text string) { m.log.write(slog.LevelWarn, text) }

func (m *monitor) turns() int64 { return m.count.turns.Load() }

func (m *monitor) running() int { return int(m.count.running.Load()) }

// trimInstances closes the instances that have been idle for long.
func (m *monitor) trimInstances(now time.Time) {
	m.instances.closeUnused()
	if m.idle() {
		m.instances.closeLast(now)
	}
}

// setRunner swaps the plugin's version. The new one receives at once, even if the old one was suspended.
func (m *monitor) setRunner(r Runner) (old Runner) {
	old = m.plugin.Swap(newPlugin(r).noteLoad(m.plugin.Load())).runner
	m.instances.runnerChanged()
	if m.breaker.reset() {
		m.wake(true)
	}
	return old
}

func (m *monitor) info() MonitorInfo {
	c := m.count
	p := m.plugin.Load()
	i := MonitorInfo{
		Queue: m.queue, Plugin: m.name, Digest: p.digest, Inspection: inspect(p.runner),
		Running: int(c.running.Load()), Window: m.pace.window(), Waiting: c.waiting.Load(),
		ReadersStarted: c.started.Load(), ReadersStopped: c.stopped.Load(), LimitReached: c.limited.Load(),
		Errors: c.errors.Load(), LeaseLosses: c.leaseLosses.Load(),
		Turns: c.turns.Load(), EmptyTurns: c.empty.Load(), Units: c.units.Load(),
		Settled: make(map[model.Consequence]int64, consequences),
	}
	i.UnitTime, _ = m.latency.expected()
	for k := range c.settled {
		i.Settled[model.Consequence(k)] = c.settled[k].Load()
	}
	m.describe(&i)
	i.waitsFor = waitsFor(m.database, p.runner, &i)
	if i.waitsFor == "" && m.attempts.unloadable.any() {
		i.waitsFor = bottleneck.PinnedVersion
	}
	i.Fault, i.RetryAt = m.breaker.lastFault()
	i.fetchError = m.log.fetchError()
	i.LastError, i.LastEmpty = cmp.Or(m.log.lastError(), i.Fault), m.reporter.lastFoundEmpty()
	return i
}
