package deploy

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"parley/host"
	"parley/host/guest"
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

// startFailed records that a plugin did not start, and schedules the next attempt.
func (mgr *Manager) startFailed(result startResult) {
	v, err := mgr.plugins[result.index], result.err
	mgr.mu.Lock()
	backoff := min(max(2*v.fault.backoff, startRetryFirst), startRetryLast)
	if errors.Is(err, guest.ErrCompileLimit) {
		backoff = max(startRetryLast, 10*result.took) // each try may use up the compile limits
	}
	isNew := v.fault.cause != errorText(err)
	v.fault = startFault{errorText(err), backoff, time.Now().Add(backoff)}
	mgr.mu.Unlock()
	mgr.reportChange()
	if isNew {
		mgr.Log.Error("a plugin failed to start; retrying, and its messages wait without counting attempts", slog.String("plugin", v.name), slog.String("queue", v.queue), slog.Any("error", err))
	}
}

// nextStartRetry returns when the next plugin is due for another start. ok is false if all have started.
func (mgr *Manager) nextStartRetry() (at time.Time, ok bool) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	for _, v := range mgr.plugins {
		if v.fault.cause != "" && (!ok || v.fault.retryAt.Before(at)) {
			at, ok = v.fault.retryAt, true
		}
	}
	return at, ok
}

// retryStarts starts the plugins that are due. Only follow calls it.
func (mgr *Manager) retryStarts(ctx context.Context) {
	for i, v := range mgr.plugins {
		if v.fault.cause == "" || time.Now().Before(v.fault.retryAt) {
			continue
		}
		result, done := v.startAgain(ctx)
		if ctx.Err() != nil {
			return
		}
		if !done {
			mgr.mu.Lock()
			v.fault.retryAt = time.Now().Add(startRetryFirst)
			mgr.mu.Unlock()
			continue
		}
		if result.err != nil {
			result.index = i
			mgr.startFailed(result)
			continue
		}
		mgr.mu.Lock()
		v.fault = startFault{}
		mgr.mu.Unlock()
		_ = mgr.host.Load().Activate(v.queue, true) // cannot fail: the host has the queue
		mgr.reportChange()
		mgr.Log.Info("a plugin is ready", slog.String("plugin", v.name), slog.String("queue", v.queue))
	}
}

// startRetry is another start of a plugin's runner.
type startRetry struct {
	cancel context.CancelFunc
	result chan startResult // receives one result
}

// startAgain starts the runner of v. A large one starts in the background, and a later call returns the result.
func (v *pluginState) startAgain(ctx context.Context) (result startResult, done bool) {
	if v.retry == nil {
		ctx, cancel := context.WithCancel(ctx)
		retry, runner := &startRetry{cancel, make(chan startResult, 1)}, v.runner
		v.retry = retry
		go func() {
			defer cancel()
			began := time.Now()
			err := v.start(ctx, runner)
			retry.result <- startResult{err: err, took: time.Since(began)}
		}()
	}
	if v.runner.Info().Size > largeModule && len(v.retry.result) == 0 {
		return result, false
	}
	result = <-v.retry.result
	v.retry = nil
	return result, true
}

// cancelRetry returns when the runner of v is not starting, so that it can be closed.
func (v *pluginState) cancelRetry() {
	if v.retry != nil {
		v.retry.cancel()
		<-v.retry.result
		v.retry = nil
	}
}

// Monitors returns the host's monitors with start failures added. To the host such a plugin is only paused.
func (mgr *Manager) Monitors() []host.MonitorInfo {
	all := mgr.host.Load().Monitors()
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	for i := range all {
		if v := mgr.queues[all[i].Queue]; v != nil && v.fault.cause != "" {
			all[i].Fault, all[i].LastError, all[i].RetryAt = v.fault.cause, v.fault.cause, v.fault.retryAt
		}
		if v := mgr.queues[all[i].Queue]; v != nil && v.trial != nil {
			all[i].OnTrial = v.trial.next.Digest()
		}
	}
	return all
}

// startError is the failure of a valid module to start. Its cause can pass: a busy machine, or a secret that is reloaded later.
type startError struct{ error }

func (e startError) Unwrap() error { return e.error }

// restart is when a deployed version that failed to start is tried again. Only the goroutine that runs follow writes it.
type restart struct {
	digest  string
	backoff time.Duration
	at      time.Time
}

func (r *restart) due(digest string) bool { return r.digest == digest && !time.Now().Before(r.at) }

// scheduleRestart has follow load a version again if err is a startError. Starts that are slow to fail take at most a tenth of follow's time.
func (mgr *Manager) scheduleRestart(v *pluginState, digest string, err error, took time.Duration) {
	mgr.mu.Lock()
	defer mgr.mu.Unlock()
	before := v.restart
	if v.restart = (restart{}); !errors.As(err, &startError{}) {
		return
	}
	backoff := startRetryFirst
	if before.digest == digest {
		backoff = min(2*before.backoff, startRetryLast)
	}
	if errors.Is(err, guest.ErrCompileLimit) {
		backoff = startRetryLast
	}
	pause := max(backoff, 10*took)
	v.restart = restart{digest, backoff, time.Now().Add(pause)}
	time.AfterFunc(pause, mgr.requestRecheck)
}
