package tracing

import (
	"log/slog"
	"sync/atomic"
	"time"
)

// dropCount is one series of parley.telemetry.dropped.
type dropCount struct {
	atomic.Int64
	isMuted atomic.Bool // during an outage each attempt is a drop, which should take no lock and read no clock
}

// countDrop counts items, and logs why they were dropped at a limited rate.
func (t *Pipeline) countDrop(count *dropCount, items int, why string) {
	total := count.Add(int64(items))
	if !count.isMuted.Swap(true) {
		time.AfterFunc(troublePause, func() { count.isMuted.Store(false) })
		t.opt.Log.Warn("telemetry is being dropped", slog.String("reason", why), slog.Int64("total", total))
	}
}

// CountUnstored adds traces of successful attempts that were not stored for the console to the metric parley.telemetry.dropped.
func (t *Pipeline) CountUnstored(traces int) { t.unstored.Add(int64(traces)) }

// ExportFails reports whether the OTLP collector has failed the latest request with spans, or log records wait for a retry. Rejected log
// records do not count: some collectors take none, and a quiet host may not send the next for days.
func (t *Pipeline) ExportFails() bool {
	if t == nil {
		return false
	}
	if spans := t.pipe.requests; spans != nil && spans.failing.Load() {
		return true
	}
	return t.logs != nil && t.logs.pipe.requests != nil && t.logs.pipe.requests.retrying.Load() > 0
}

// dropsByReason has the values of parley.telemetry.dropped.
func (t *Pipeline) dropsByReason() map[string]int64 {
	return map[string]int64{
		"queue_full": t.full.Load(), "export_failed": t.failed.Load(), "log_record": t.unlogged.Load(), "metric_export": t.failedMetricExports.Load(),
		"failure_limit": t.overFailureLimit.Load(), "plugin_limit": t.ofPlugins.Load(), "statement_limit": t.omittedStatements.Load(),
		"storage_limit": t.unstored.Load(), "storage_failed": t.lostSteps.Load(), "span_limit": t.trimmedSpans.Load(), "log_limit": t.overLogLimit.Load(),
	}
}
