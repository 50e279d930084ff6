package activity

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"parley/host"
	"parley/internal/model"
)

const (
	usageInterval   = time.Second // half of what a killed host may lose, which leaves time for the write
	pluginsPerBatch = 250
)

// meter writes the usage of a host's plugins in numbered batches. It repeats a batch unchanged until the store has answered, and the store skips a
// number that it has seen, so nothing counts twice. It has a loop of its own, since the logs of a thousand plugins can take seconds to write.
type meter struct {
	writer string // random, because a host can restart under its name

	mu      sync.Mutex // guards changed
	changed []*usage

	writing    sync.Mutex // guards the rest
	number     int64
	unanswered []model.PluginUsage
}

// usage is what one loaded plugin has used since the meter last came. The meter keeps it until then, also after an unload.
type usage struct {
	meter    *meter
	plugin   string
	isListed atomic.Bool // in meter.changed

	attempts, failed, messages, nanoseconds, fuel, calls atomic.Int64
}

// list follows each change of a count.
func (u *usage) list() {
	if !u.isListed.Load() && !u.isListed.Swap(true) {
		u.meter.mu.Lock()
		defer u.meter.mu.Unlock()
		u.meter.changed = append(u.meter.changed, u)
	}
}

func (u *usage) addAttempt(res *host.Result, hasFailed bool) {
	if res.Elapsed == 0 { // the handler did not run
		return
	}
	u.attempts.Add(1)
	u.nanoseconds.Add(int64(res.Elapsed))
	u.fuel.Add(int64(res.Fuel))
	if hasFailed {
		u.failed.Add(1)
	}
	for i := range res.Calls {
		if res.Calls[i].ErrorType != circuitOpen {
			u.calls.Add(1)
		}
	}
	u.list()
}

// Committed implements host.CommitListener. Messages count only now, since those of an attempt that loses its lock or its host come again.
func (p *plugin) Committed(s *model.Settlement) {
	messages := len(s.Unit.Messages)
	for i := range s.Effects {
		if s.Effects[i].SettlesMessage() {
			messages--
		}
	}
	if s.Verdict == model.VerdictCommit && messages > 0 {
		p.usage.messages.Add(int64(messages))
		p.usage.list()
	}
}

// CountTestRun adds an attempt of a test run to a plugin's usage.
func (r *Recorder) CountTestRun(plugin string, res *host.Result) {
	(&usage{meter: &r.meter, plugin: plugin}).addAttempt(res, false)
}

func (m *meter) nextBatch() (batch []model.PluginUsage) {
	m.mu.Lock()
	defer m.mu.Unlock()
	count := min(len(m.changed), pluginsPerBatch)
	for _, u := range m.changed[:count] {
		u.isListed.Store(false)
		batch = append(batch, model.PluginUsage{
			Plugin: u.plugin, Attempts: u.attempts.Swap(0), Failed: u.failed.Swap(0), Messages: u.messages.Swap(0),
			HandlerTime: time.Duration(u.nanoseconds.Swap(0)), Fuel: u.fuel.Swap(0), HTTPCalls: u.calls.Swap(0),
		})
	}
	m.changed = m.changed[count:]
	return batch
}

// writeUsage writes all that is counted. What it cannot write waits for the next call.
func (r *Recorder) writeUsage(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	m := &r.meter
	m.writing.Lock()
	defer m.writing.Unlock()
	for hasMore := true; hasMore; m.unanswered = nil {
		if m.unanswered == nil {
			m.number, m.unanswered = m.number+1, m.nextBatch()
			hasMore = len(m.unanswered) == pluginsPerBatch
		}
		if m.unanswered == nil {
			return nil
		}
		if err := r.opt.Store.AddUsage(ctx, m.writer, m.number, m.unanswered); err != nil {
			return err
		}
	}
	return nil
}

func (r *Recorder) runMeter(ctx context.Context) {
	for tick := time.Tick(usageInterval); ; {
		select {
		case <-tick:
		case <-ctx.Done():
			return
		}
		if err := r.writeUsage(ctx); err != nil { // the heartbeat warns of an outage
			r.opt.Log.Debug("failed to record the plugins' usage; retrying", slog.Any("error", err))
		}
	}
}
