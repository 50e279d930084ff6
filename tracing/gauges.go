package tracing

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/metric/noop"

	"parley/host"
	"parley/internal/model"
)

// gauges holds the instruments that are read at collection time.
type gauges struct {
	t *Pipeline
	m *metrics

	hostGauges
	queueGauges
	storeGauges
	poolGauges
	dropped                          metric.Int64ObservableCounter
	build, reloadFailed, exportFails metric.Int64ObservableGauge

	collecting           sync.Mutex // guards the totals, which must get readings in order
	ofMonitors, ofQueues *groupTotals

	mu    sync.Mutex // guards the rest
	stale time.Time  // when known must be refreshed
	known reading
}

// hostGauges are those of the queue monitors of this host.
type hostGauges struct {
	readers, readersMax, running, instances, ready, activation metric.Int64ObservableGauge
	started, limited, turns, spares                            metric.Int64ObservableCounter
	compiled                                                   metric.Float64ObservableGauge
}

// maker makes instruments and remembers them and their errors.
type maker struct {
	metric.Meter
	all  []metric.Observable
	errs []error
}

func (k *maker) gauge(name, what string) metric.Int64ObservableGauge {
	i, err := k.Int64ObservableGauge(name, metric.WithDescription(what))
	k.all, k.errs = append(k.all, i), append(k.errs, err)
	return i
}

func (k *maker) seconds(name, what string) metric.Float64ObservableGauge {
	i, err := k.Float64ObservableGauge(name, metric.WithDescription(what), metric.WithUnit("s"))
	k.all, k.errs = append(k.all, i), append(k.errs, err)
	return i
}

func (k *maker) fraction(name, what string) metric.Float64ObservableGauge {
	i, err := k.Float64ObservableGauge(name, metric.WithDescription(what))
	k.all, k.errs = append(k.all, i), append(k.errs, err)
	return i
}

func (k *maker) bytes(name, what string) metric.Int64ObservableGauge {
	i, err := k.Int64ObservableGauge(name, metric.WithDescription(what), metric.WithUnit("By"))
	k.all, k.errs = append(k.all, i), append(k.errs, err)
	return i
}

func (k *maker) counter(name, what string) metric.Int64ObservableCounter {
	i, err := k.Int64ObservableCounter(name, metric.WithDescription(what))
	k.all, k.errs = append(k.all, i), append(k.errs, err)
	return i
}

// observe registers the gauges.
func (t *Pipeline) observe(meter metric.Meter, g *gauges) error {
	k := &maker{Meter: meter}
	g.hostGauges, g.queueGauges, g.storeGauges, g.poolGauges = makeHostGauges(k), makeQueueGauges(k), makeStoreGauges(k), makePoolGauges(k)
	g.ofMonitors, g.ofQueues = newGroupTotals(g.m.groups), newGroupTotals(g.m.groups)
	g.ofQueues.skipsHistory = true
	g.dropped = k.counter(metricNames.Dropped, "Attempts and spans that were not exported")
	g.build = k.gauge(metricNames.Build, "1, and the version that runs")
	g.reloadFailed = k.gauge(metricNames.ReloadFailed, "1 if the latest reload of the config file, secrets or certificates failed")
	g.exportFails = k.gauge(metricNames.ExportFails, "1 if the collector has failed the latest request with spans, or log records wait for a retry")
	g.takeBaseline(t.life)
	err := t.register(meter, g.read, k.all...)
	return errors.Join(append(k.errs, err)...)
}

// takeBaseline reads the counts of groups before this host handles a message. By the first collection it may have drained a backlog.
func (g *gauges) takeBaseline(ctx context.Context) {
	if g.t.opt.Measure == nil || g.m.groups == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, measureLimit)
	defer cancel()
	known, err := g.t.opt.Measure(ctx)
	for i := range known.Queues {
		if s := g.ofQueues.subject(noop.Observer{}, known.Queues[i].Name, ""); s.isInGroup() {
			g.readQueue(&known.Queues[i], &g.m.reasons, s)
		}
	}
	g.ofQueues.flush(noop.Observer{}, err == nil)
	g.ofQueues.showsZeros = true
}

// register registers a callback until Shutdown, because a caller's meter outlives t.
func (t *Pipeline) register(meter metric.Meter, read metric.Callback, instruments ...metric.Observable) error {
	r, err := meter.RegisterCallback(read, instruments...)
	if err == nil {
		t.callbacks = append(t.callbacks, r)
	}
	return err
}

func makeHostGauges(k *maker) hostGauges {
	return hostGauges{
		readers:    k.gauge(metricNames.Readers, "Slots of this host's readers"),
		readersMax: k.gauge(metricNames.ReadersMax, "Slots that all hosts together may have on the queue (max_queue_readers)"),
		running:    k.gauge(metricNames.Running, "Attempts that run on this host"),
		instances:  k.gauge(metricNames.Instances, "Plugin instances by state"),
		ready:      k.gauge(metricNames.QueueReady, "Messages ready at the last turn of this host"),
		activation: k.gauge(metricNames.Activation, "1 for the state in which the queue monitor of this host is, 0 for the others"),
		started:    k.counter(metricNames.ReadersStarted, "Readers started"),
		limited:    k.counter(metricNames.ReadersLimited, "Reader starts rejected by max_queue_readers"),
		turns:      k.counter(metricNames.Turns, "Calls that settled and received"),
		spares:     k.counter(metricNames.Spares, "Instances made ready after an attempt had cost one, and those taken"),
		compiled:   k.seconds(metricNames.CompileDuration, "Time to compile the plugin's module or load it from the cache"),
	}
}

// read is the collection callback.
func (g *gauges) read(ctx context.Context, o metric.Observer) error {
	g.collecting.Lock()
	defer g.collecting.Unlock()
	monitors := g.m.watched()
	for i := range monitors {
		g.readMonitor(&monitors[i], g.ofMonitors.subject(o, monitors[i].Queue, monitors[i].Plugin))
	}
	if pools := g.m.pools.Load(); pools != nil {
		for _, p := range (*pools)() {
			g.readPool(p, o)
		}
	}
	if g.t.opt.Measure != nil {
		known := g.measure(ctx)
		for i := range known.Queues {
			g.readQueue(&known.Queues[i], &g.m.reasons, g.ofQueues.subject(o, known.Queues[i].Name, ""))
		}
		g.ofQueues.flush(o, !known.partial)
		g.readStore(&known, o)
		g.startSeries(known.Queues, monitors, o)
	}
	g.ofMonitors.flush(o, true)
	o.ObserveInt64(g.build, 1, metric.WithAttributes(attr.Version.String(label(g.t.opt.Version))))
	o.ObserveInt64(g.reloadFailed, oneIf(g.m.reloadFailed.Load()))
	o.ObserveInt64(g.exportFails, oneIf(g.t.ExportFails()))
	for reason, n := range g.t.dropsByReason() {
		o.ObserveInt64(g.dropped, n, metric.WithAttributes(attr.Reason.String(reason)))
	}
	return nil
}

// startSeries exports zeros for what has yet to happen, because a rate query misses the first sample of a series. They also let a dashboard list a
// template of which no plugin is loaded.
func (g *gauges) startSeries(queues []model.QueueMeasures, monitors []host.MonitorInfo, o metric.Observer) {
	served := make(map[string]*host.MonitorInfo, len(monitors))
	for i := range monitors {
		served[monitors[i].Queue] = &monitors[i]
	}
	isStarted := map[string]bool{}
	for i := range queues {
		name, hasJobs := queues[i].Name, queues[i].JobCounts != nil
		s := g.ofMonitors.subject(o, name, name)
		switch {
		case s.isInGroup() && !isStarted[s.queue]:
			isStarted[s.queue] = true
			s.sum(g.readers, 0)
			s.sum(g.running, 0)
			g.m.startPlugin(name, name, "", hasJobs)
		case !s.isInGroup() && served[name] != nil:
			g.m.startPlugin(name, served[name].Plugin, served[name].Digest, hasJobs)
		}
	}
}

func (g *hostGauges) readMonitor(i *host.MonitorInfo, s *subject) {
	s.sum(g.readers, int64(i.Slots))
	s.worst(g.readersMax, float64(i.MaxReaders))
	s.sum(g.running, int64(i.Running))
	s.sum(g.ready, i.Waiting)
	s.count(g.started, i.ReadersStarted)
	s.count(g.limited, i.LimitReached)
	s.count(g.turns, i.Turns)
	s.sum(g.instances, int64(i.Idle), attr.State.String("idle"))
	s.sum(g.instances, int64(i.Busy), attr.State.String("busy"))
	s.count(g.spares, i.SparesMade, attr.State.String("made"))
	s.count(g.spares, i.SparesTaken, attr.State.String("taken"))
	if c := i.Compilation; c != nil {
		how := "compiled"
		if c.Cached {
			how = "cached"
		}
		s.worst(g.compiled, c.Took.Seconds(), attr.State.String(how))
	}
	is := activationOf(i)
	for _, state := range activations {
		s.anyOf(g.activation, state == is, attr.State.String(state))
	}
}

// activations are the states of parley.activation.
var activations = []string{"inactive", "notified", "receives_occurring", "queue_off", "paused", "plugin_fault"}

// activationOf is the state of a queue monitor, or what keeps it from starting readers.
func activationOf(i *host.MonitorInfo) string {
	switch {
	case i.Fault != "":
		return "plugin_fault"
	case i.Off:
		return "queue_off"
	case i.Paused:
		return "paused"
	}
	return strings.ToLower(string(i.State))
}

func oneIf(yes bool) int64 {
	if yes {
		return 1
	}
	return 0
}
