package host

import (
	"context"
	"log/slog"
	"time"

	"parley/internal/model"
	"parley/internal/workflow"
)

// This file gives each part what it needs. Parts call each other only through the functions and interfaces that they get here.

// openingAtOnce limits how many readers open at the same time, so that ten thousand queues with work do not flood the broker.
const openingAtOnce = 16

func newHost(cfg Config) *Host {
	h := &Host{
		cfg: cfg, monitors: make(map[string]*monitor, len(cfg.Plugins)), limitedLog: newRateLimitedLog(cfg.Log), outcomes: newOutcomeLog(cfg.Log),
		opening: make(chan struct{}, openingAtOnce), spares: make(spares, maxSpareRequests),
	}
	h.roundTrip = roundTrip{ping: cfg.Readers.Ping, tasks: &h.tasks}
	h.poller = poller{
		sweeper: cfg.Readers, interval: cfg.PollInterval, monitors: h.allMonitors, monitorOf: h.monitorOf, onUnknownQueue: h.restorer.request, log: h.limitedLog,
		requests: newSignal(), rescheduled: newSignal(), scheduled: map[*monitor]wakeUp{},
	}
	h.maintenance = maintenance{
		broker: cfg.Maintainer, clock: &h.clock, report: h.maintained, onUnknownQueue: h.restorer.request, log: h.limitedLog, rescheduled: newSignal(),
	}
	h.restorer = restorer{define: cfg.Restore, onRestored: h.poller.pollNow, log: cfg.Log, limitedLog: h.limitedLog, requests: newSignal()}
	h.heartbeat = heartbeat{
		hosts: cfg.Hosts, name: cfg.Name, monitors: h.Monitors, amend: cfg.Report, log: cfg.Log, requested: newSignal(), listed: map[string]time.Time{},
	}
	for i := range cfg.Plugins {
		m := h.newMonitor(&cfg.Plugins[i], nil)
		h.monitors[m.queue], h.order = m, append(h.order, m)
	}
	return h
}

// newMonitor assembles the parts for one plugin. before is the monitor that it replaces, or nil.
func (h *Host) newMonitor(p *PluginConfig, before *monitor) *monitor {
	m := &monitor{name: p.Name, queue: p.Queue, database: p.Database}
	m.log = &pluginLog{queue: p.Queue, plugin: p.Name, log: h.cfg.Log, limited: h.limitedLog}
	if before != nil && before.name == p.Name {
		m.count, m.backoffs = before.count, before.backoffs
	} else {
		m.count, m.backoffs = new(counters), &backoffWatcher{life: &h.life, callTimeout: h.cfg.Lease, log: m.log, units: map[model.Backoff]watchedBackoff{}}
	}
	m.log.errors = &m.count.errors
	m.plugin.Store(newPlugin(p.Runner).noteLoad(nil))
	m.instances.plugin = &m.plugin
	m.instances.runnerChanged()
	m.pace = pace{plugin: &m.plugin, hasDatabase: p.Database != nil, latency: &m.latency, streak: &m.streak, roundTrip: &h.roundTrip}
	m.breaker = circuitBreaker{onOpen: m.activation.suspend, log: m.log, base: time.Now()}
	var recorder Recorder
	if h.cfg.Recorder != nil {
		recorder = h.cfg.Recorder(p.Name, p.Queue)
	}
	commits, _ := recorder.(CommitListener)
	m.reporter = reporter{
		name: p.Name, queue: p.Queue, plugin: &m.plugin, observer: h.cfg.Observer, failures: h.cfg.Failures, recorder: recorder, commits: commits,
		count: m.count, log: m.log, outcomes: h.outcomes, backoffs: m.backoffs, clock: &h.clock, dueAt: h.maintenance.dueAt,
	}
	m.reporter.isTopUnexplained.Store(p.Top > 1 && p.BatchWait == nil)
	h.wireAttempts(m, p, recorder)
	m.activation = activation{
		runReader:  h.readersOf(m, p),
		mayReceive: func() bool { return h.life.started.Load() && !m.breaker.open() },
		wakeLater:  func(next wakeUp) { h.poller.schedule(m, next) },
		onNoReader: func() { m.instances.readersStopped(m.count.units.Load()) },
		tasks:      &h.tasks, hostReaders: &h.readers, count: m.count, log: m.log, max: max(p.MaxReaders, 0), paused: p.Paused,
	}
	return m
}

func (h *Host) wireAttempts(m *monitor, p *PluginConfig, recorder Recorder) {
	m.attempts = attempts{
		name: p.Name, plugin: &m.plugin, observer: h.cfg.Observer, recorder: recorder, database: p.Database, pinned: p.Pinned,
		breaker: &m.breaker, streak: &m.streak, running: &m.count.running, gate: p.Gate, store: h.cfg.Readers,

		template:       Invocation{Queue: p.Queue, Now: h.cfg.Now, Effects: h.cfg.Readers, Namespace: h.cfg.Namespace, Recorder: recorder, TracePaths: p.TracePaths},
		workflows:      workflow.Engine{Store: h.cfg.Readers, Warn: h.cfg.Log.Warn},
		jobs:           &runningJobs{broker: h.cfg.Readers, queue: p.Queue, tasks: &h.tasks, log: m.log, attempts: map[*jobAttempt]struct{}{}},
		outages:        outagePolicy{maxPostponement: p.MaxPostponement, maxUnanswered: p.MaxUnanswered, failWhenUnavailable: p.FailWhenUnavailable, log: m.log},
		onInstanceLost: func() { m.instances.requestSpare(h.spares) },
	}
}

// readersOf returns the function by which activation runs a reader.
func (h *Host) readersOf(m *monitor, p *PluginConfig) func(*readerControl) {
	template := reader{
		broker: h.cfg.Readers, queue: p.Queue, opening: h.opening, onUnknownQueue: h.restorer.request,
		options: model.ReaderOptions{Lease: h.cfg.Lease, HostName: h.cfg.Name, NoState: p.NoState, Share: true, Inbox: p.Database != nil},
		deliverySetup: deliverySetup{
			events: &m.activation, reports: &m.reporter, attemptsOf: m.attempts.of,
			pace: &m.pace, latency: &m.latency, top: p.Top, batchWait: p.BatchWait,
			lease: h.cfg.Lease, idleTimeout: h.cfg.IdleTimeout, sharesEarly: h.readers.sharesEarly,
			life: &h.life, tasks: &h.tasks, log: m.log,
		},
	}
	return func(control *readerControl) {
		r := template
		r.control = control
		r.run()
	}
}

// maintained passes on the results of maintenance: attempts lost in host crashes to the observer, and queues with work to their monitors.
func (h *Host) maintained(ctx context.Context, report *model.MaintenanceReport) {
	o := h.cfg.Observer
	dead := make(map[string]int)
	for i := range report.DeadReaders {
		a := &report.DeadReaders[i]
		if o != nil {
			o.Died(a)
		} else if f := h.cfg.Failures; f != nil {
			f.Died(a)
		}
		dead[a.Queue]++
	}
	for q, n := range dead {
		h.cfg.Log.Warn("attempts were lost: their host died or their lock expired", slog.String("queue", q), slog.Int("attempts", n))
		h.wake(q)
	}
	h.poller.pollReady(ctx, report.Ready)
	for _, q := range report.Repaired {
		h.cfg.Log.Warn("the stream of a queue was lost and has been recreated", slog.String("queue", q))
		h.wake(q)
	}
}
