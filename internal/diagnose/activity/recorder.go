package activity

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"parley/api"
	"parley/host"
	"parley/internal/model"
	"parley/internal/system/sleep"
	"parley/internal/text/english"
)

// DefaultStorage is the default of Options.Storage in a config file.
const DefaultStorage = 8 << 20

// attemptShare divides Options.Storage into what slow attempts get, and so do sampled ones. Failures get half, and the log gets the rest.
const attemptShare = 16

// smallShare divides Options.Storage for a small plugin, down to leastStorage.
const smallShare, leastStorage = 8, 256 << 10

const (
	writeInterval = 500 * time.Millisecond
	statsInterval = 2 * time.Second // points are rewritten whole, so less often
	writeTimeout  = 5 * time.Second
	maxUnsent     = 16 // finished points that wait out an outage
)

// Options configures a Recorder.
type Options struct {
	Store   Store
	Host    string
	Storage int64               // bytes that the broker keeps of each plugin's log and attempts; 0: only statistics
	KeepAll bool                // every attempt's trace is kept, in twice Storage more
	Redact  func(string) string // removes the host's secrets; runners have removed the plugin's
	Log     *slog.Logger

	IsSmall  func(plugin string) bool // it gets a part of Storage, as one of thousands; may be nil
	Unstored func(traces int)         // counts the slow and sampled attempts that are not kept; may be nil
}

// Recorder records the plugins of one host.
type Recorder struct {
	opt    Options
	wake   chan struct{} // holds one
	cancel context.CancelFunc
	loops  sync.WaitGroup
	meter  meter

	writing sync.Mutex // held by writeAll

	mu      sync.Mutex // guards the rest
	queued  []*plugin
	workers map[string]*plugin // by queue; see Received
}

// written is what the writer remembers of a plugin.
type written struct {
	storage    int64   // its Options.Storage
	writer     string  // random, because a host can restart under its name within a point
	open       []point // the current one of each resolution
	unsent     []point
	changed    bool // since they were stored
	storedAt   time.Time
	unreported int64 // dropped lines that the log does not mention yet
	carried    Stats // could not be added to a point, for lack of the broker's time
}

type point struct {
	resolution model.HistoryResolution
	start      time.Time
	stats      Stats
}

// Start returns a running Recorder.
func Start(o Options) *Recorder {
	if o.Unstored == nil {
		o.Unstored = func(int) {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	r := &Recorder{opt: o, wake: make(chan struct{}, 1), cancel: cancel, meter: meter{writer: rand.Text()}}
	r.loops.Go(func() { r.run(ctx) })
	r.loops.Go(func() { r.runMeter(ctx) })
	return r
}

// Plugin is for host.Config.Recorder.
func (r *Recorder) Plugin(name, queue string) host.Recorder { return r.newPlugin(name, queue) }

func (r *Recorder) newPlugin(name, queue string) *plugin {
	storage := r.opt.Storage
	if r.opt.IsSmall != nil && r.opt.IsSmall(name) {
		storage = max(storage/smallShare, min(storage, leastStorage))
	}
	return &plugin{recorder: r, name: name, queue: queue, written: written{storage: storage, writer: rand.Text()[:12]}, usage: usage{meter: &r.meter, plugin: name}}
}

// Warn adds a line to the log of a template's plugin, loaded or not. It writes at once, so that no later plugin of that name gets the line.
func (r *Recorder) Warn(ctx context.Context, name, text string) {
	var taken pending
	taken.addLine(hostLine("warn", text, api.AttemptRef{Host: r.opt.Host, Queue: name}), nil)
	_ = r.writeLines(ctx, r.newPlugin(name, name), &taken) // as in writeAll
}

// Flush writes what is pending of a plugin that has stopped, and drops what cannot be written. A later one of its name would get that.
func (r *Recorder) Flush(ctx context.Context, name string) {
	_ = r.writeUsage(ctx) // so that it is complete when a deletion returns; the meter repeats a failed write
	r.writing.Lock()
	defer r.writing.Unlock()
	var own []*plugin
	r.mu.Lock()
	r.queued = slices.DeleteFunc(r.queued, func(p *plugin) bool {
		if p.name == name {
			own = append(own, p)
		}
		return p.name == name
	})
	r.mu.Unlock()
	for _, p := range own {
		_ = r.write(ctx, p, true) // as in writeAll
	}
}

// Close writes what is pending, until ctx ends. Call it after the host has stopped.
func (r *Recorder) Close(ctx context.Context) {
	r.cancel()
	r.loops.Wait()
	if err := r.writeUsage(ctx); err != nil {
		r.opt.Log.Warn("the plugins' last usage may not be recorded", slog.Any("error", err))
	}
	r.writeAll(ctx, true)
}

func (r *Recorder) enqueue(p *plugin) {
	r.mu.Lock()
	r.queued = append(r.queued, p)
	r.mu.Unlock()
	sleep.Wake(r.wake)
}

func (r *Recorder) run(ctx context.Context) {
	for {
		select {
		case <-r.wake:
		case <-ctx.Done():
			return
		}
		if !sleep.For(ctx, writeInterval) {
			return
		}
		r.writeAll(ctx, false)
	}
}

// writeAll writes the plugins that have something pending. Those that it does not reach before ctx ends stay queued.
func (r *Recorder) writeAll(ctx context.Context, last bool) {
	r.writing.Lock()
	defer r.writing.Unlock()
	r.mu.Lock()
	queued := r.queued
	r.queued = nil
	r.mu.Unlock()
	for _, p := range queued {
		if ctx.Err() != nil {
			r.enqueue(p)
			continue
		}
		// Nothing depends on these records, and the heartbeat already warns when the broker fails.
		if err := r.write(ctx, p, last); err != nil {
			r.opt.Log.Debug("failed to record a plugin's activity", slog.String("plugin", p.name), slog.Any("error", err))
		}
		if p.written.changed {
			p.requeue()
		}
	}
}

func (r *Recorder) write(ctx context.Context, p *plugin, last bool) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	taken := p.take()
	failuresErr := r.writeFailures(ctx, p, &taken)
	linesErr := r.writeLines(ctx, p, &taken)
	return errors.Join(failuresErr, linesErr, r.writeAttempts(ctx, p, &taken), r.writeStats(ctx, p, &taken, last))
}

func (r *Recorder) writeFailures(ctx context.Context, p *plugin, taken *pending) error {
	entries := make([]model.ActivityEntry, len(taken.failures))
	for i := range taken.failures {
		f := &taken.failures[i]
		f.Reason, f.Text, f.Stack = r.opt.Redact(f.Reason), r.opt.Redact(f.Text), r.opt.Redact(f.Stack)
		for k := range f.Output {
			f.Output[k].Text = r.opt.Redact(f.Output[k].Text)
		}
		redactTrace(&f.AttemptTrace, r.opt.Redact)
		entries[i] = model.ActivityEntry{Keys: f.keys, Data: encode(f.PluginFailure)}
	}
	stored, err := r.opt.Store.Append(ctx, FailureLog(p.queue), p.written.storage/2, entries)
	taken.stats.DroppedFailures += int64(len(entries) - stored)
	return err
}

func (r *Recorder) writeLines(ctx context.Context, p *plugin, taken *pending) error {
	if r.opt.Storage == 0 {
		return nil
	}
	w := &p.written
	w.unreported += taken.stats.DroppedLines
	var entries []model.ActivityEntry
	for _, line := range taken.lines {
		line.Text = r.opt.Redact(line.Text)
		entries = append(entries, model.ActivityEntry{Data: encode(line)})
	}
	if w.unreported > 0 {
		notice := hostLine("warn", DroppedText(w.unreported), api.AttemptRef{Host: r.opt.Host, Queue: p.queue})
		notice.Dropped = w.unreported
		entries = append(entries, model.ActivityEntry{Data: encode(notice)})
	}
	stored, err := r.opt.Store.Append(ctx, OutputLog(p.name), w.storage/2-2*w.storage/attemptShare, entries)
	if err == nil {
		w.unreported = 0
	}
	lost := int64(max(len(taken.lines)-stored, 0))
	w.unreported += lost
	taken.stats.DroppedLines += lost
	return err
}

// DroppedText is the text of the line that reports dropped ones.
func DroppedText(lines int64) string {
	return "dropped " + english.Plural(lines, "line") + " over the rate limit, or while Redis was full or unreachable"
}

func (r *Recorder) writeStats(ctx context.Context, p *plugin, taken *pending, last bool) error {
	w := &p.written
	w.carried.add(&taken.stats)
	if taken.waits != nil {
		w.carried.Waits.add(taken.waits.durations())
	}
	for _, t := range taken.tallies {
		entry(&w.carried.Versions, t.name).add(t.version())
	}
	for _, t := range taken.types {
		w.carried.ofType(t.name).add(t.version())
	}
	w.changed = true
	now, err := r.opt.Store.Now(ctx)
	if err != nil {
		return err
	}
	w.addToPoints(now, p.queue)
	if !last && time.Since(w.storedAt) < statsInterval {
		return nil
	}
	var points []model.PluginPoint
	for _, pt := range slices.Concat(w.unsent, w.open) {
		points = append(points, model.PluginPoint{Resolution: pt.resolution, Start: pt.start, Data: encode(pt.stats)})
	}
	w.storedAt = time.Now()
	if err := r.opt.Store.PutPoints(ctx, p.name, w.writer, points); err != nil {
		return err
	}
	w.unsent, w.changed = nil, false
	return nil
}

// addToPoints moves the carried statistics to the current point of each resolution. If the clock was set back, the later point stays open.
func (w *written) addToPoints(now time.Time, queue string) {
	if w.carried.Versions == nil && w.carried.Waits == nil && w.carried.DroppedLines == 0 && w.carried.DroppedFailures == 0 {
		return
	}
	for i, resolution := range model.HistoryResolutions() {
		current := point{resolution, now.Truncate(resolution.Step), Stats{Queue: queue}}
		if i == len(w.open) {
			w.open = append(w.open, current)
		} else if current.start.After(w.open[i].start) {
			w.unsent = append(w.unsent[max(len(w.unsent)+1-maxUnsent, 0):], w.open[i])
			w.open[i] = current
		}
		w.open[i].stats.add(&w.carried)
	}
	w.carried = Stats{}
}

func (t *tally) version() *Version {
	t.Durations = t.durations.durations()
	return &t.Version
}

func encode(v any) []byte {
	data, _ := json.Marshal(v) // strings, integers and times always encode
	return data
}
