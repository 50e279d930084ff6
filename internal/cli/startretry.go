package cli

import (
	"context"
	"log/slog"
	"time"

	"parley/host"
)

// Backoff between attempts to start a plugin whose first start failed.
const (
	startRetryFirst = time.Second
	startRetryLast  = 30 * time.Second
)

// startFault is why a plugin has not started yet. The zero value means that it has.
type startFault struct {
	cause   string
	backoff time.Duration
	retryAt time.Time
}

// startFailed records that plugin i of the file did not start, and schedules the next attempt.
func (vs *versions) startFailed(i int, err error) {
	v := vs.plugins[i]
	vs.mu.Lock()
	backoff := min(max(2*v.fault.backoff, startRetryFirst), startRetryLast)
	isNew := v.fault.cause != textOf(err)
	v.fault = startFault{textOf(err), backoff, time.Now().Add(backoff)}
	vs.mu.Unlock()
	vs.tell()
	if isNew {
		vs.log.Error("a plugin failed to start; retrying, and its messages wait without counting attempts", slog.String("plugin", v.name), slog.String("queue", v.queue), slog.Any("error", err))
	}
}

// nextStartRetry returns when the next plugin is due for another start. ok is false if all have started.
func (vs *versions) nextStartRetry() (at time.Time, ok bool) {
	vs.mu.Lock()
	defer vs.mu.Unlock()
	for _, v := range vs.plugins {
		if v.fault.cause != "" && (!ok || v.fault.retryAt.Before(at)) {
			at, ok = v.fault.retryAt, true
		}
	}
	return at, ok
}

// retryStarts starts the plugins that are due. Only follow calls it, so no version is replaced and closed meanwhile.
func (vs *versions) retryStarts(ctx context.Context) {
	for i, v := range vs.plugins {
		if v.fault.cause == "" || time.Now().Before(v.fault.retryAt) {
			continue
		}
		err := v.runner.Start(ctx)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			vs.startFailed(i, err)
			continue
		}
		vs.mu.Lock()
		v.fault = startFault{}
		vs.mu.Unlock()
		_ = vs.host.Activate(v.queue, true) // the host has the queue
		vs.tell()
		vs.log.Info("a plugin is ready", slog.String("plugin", v.name), slog.String("queue", v.queue))
	}
}

// monitors returns the host's monitors with start failures added. To the host such a plugin is only paused.
func (vs *versions) monitors() []host.MonitorInfo {
	all := vs.host.Monitors()
	vs.mu.Lock()
	defer vs.mu.Unlock()
	for i := range all {
		if v := vs.queues[all[i].Queue]; v != nil && v.fault.cause != "" {
			all[i].Fault, all[i].LastError, all[i].RetryAt = v.fault.cause, v.fault.cause, v.fault.retryAt
		}
	}
	return all
}
