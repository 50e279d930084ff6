package native

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"parley/host"
	"parley/internal/model"
)

// Defaults of Options, the same as for a WebAssembly plugin.
const (
	DefaultTimeout     = 30 * time.Second
	DefaultEffects     = 1000
	DefaultEffectBytes = 4 << 20
)

// Digest stands for the module of every native handler in heartbeats, spans and message histories: the SHA-256 of "native".
const Digest = "bef32d2c315a289576f2a6828d27edb16bb316a4d85c271f2d794045f3ea668d"

// gracePeriod is how long a handler may take to return after its context ended. Then its goroutine is abandoned.
const gracePeriod = 100 * time.Millisecond

// maxAbandoned bounds the goroutines that a stuck handler can leak. At the bound, its messages wait without counting attempts.
const maxAbandoned = 100

// Options configures a Runner. The zero value of each field is its default.
type Options struct {
	Name        string        // of the handler, for logs
	Timeout     time.Duration // of one attempt
	Effects     int           // maximum that one attempt may stage
	EffectBytes int           // of bodies, properties and state values that one attempt may stage
	Log         *slog.Logger  // gets panics, and is the base of Message.Logger; nil: slog.Default()
}

// Runner runs one Handler. It implements host.Runner.
type Runner struct {
	handler   Handler
	opts      Options
	workers   workerPool
	abandoned atomic.Int32 // goroutines that outlived their attempt and still run
}

var (
	_ host.Runner     = (*Runner)(nil)
	_ host.IdleCloser = (*Runner)(nil)
)

// New returns a Runner for h.
func New(h Handler, o Options) (*Runner, error) {
	f, isFunc := h.(HandlerFunc)
	batch, isBatch := h.(BatchFunc)
	if h == nil || isFunc && f == nil || isBatch && batch == nil {
		return nil, errors.New("the handler is nil")
	}
	if o.Timeout < 0 || o.Effects < 0 || o.EffectBytes < 0 {
		return nil, errors.New("the timeout and the effect limits must not be negative")
	}
	o.Timeout, o.Effects, o.EffectBytes = cmp.Or(o.Timeout, DefaultTimeout), cmp.Or(o.Effects, DefaultEffects), cmp.Or(o.EffectBytes, DefaultEffectBytes)
	o.Log = cmp.Or(o.Log, slog.Default())
	return &Runner{handler: h, opts: o}, nil
}

// Digest implements host.Runner.
func (*Runner) Digest() string { return Digest }

// Inspect implements host.Inspected.
func (r *Runner) Inspect() host.Inspection {
	return host.Inspection{Limits: model.AttemptLimits{Time: r.opts.Timeout}}
}

// CloseIdle implements host.IdleCloser.
func (r *Runner) CloseIdle(keep int) {
	r.workers.shrink(keep)
	if keep == 0 {
		dropWorkflows(r.handler)
	}
}

// Close implements host.Runner. It ends the idle goroutines, so call it after the host has stopped.
func (r *Runner) Close(context.Context) error {
	r.CloseIdle(0)
	return nil
}

// Run implements host.Runner. If the unit has several messages, a handler other than a BatchFunc is called for each in turn, in one transaction.
func (r *Runner) Run(ctx context.Context, inv *host.Invocation) (res host.Result) {
	res.Settlement = model.Settlement{Unit: inv.Unit, Verdict: model.VerdictRelease}
	if ctx.Err() != nil {
		return res
	}
	if r.abandoned.Load() >= maxAbandoned {
		res.Fault = fmt.Errorf("%w: %d earlier attempts ignored their context and are still running", model.ErrNotStarted, maxAbandoned)
		return res
	}
	start := time.Now()
	limited, cancel := context.WithDeadline(ctx, start.Add(r.opts.Timeout))
	a := newAttempt(limited, &r.opts, inv)
	a.cancel = cancel
	err := r.invoke(a)
	timedOut := errors.Is(limited.Err(), context.DeadlineExceeded)
	if a.finish(); a.step != nil {
		a.step.timer.Stop()
		timedOut = timedOut || !time.Now().Before(a.step.end)
	}
	cancel()
	res.Elapsed = time.Since(start)
	if err == nil && a.failure == nil {
		res.Settlement.Verdict, res.Settlement.Effects = model.VerdictCommit, a.effects
	} else {
		r.fail(&res, a, err, ctx.Err() != nil, timedOut)
	}
	return res
}

// invoke runs a on a worker.
func (r *Runner) invoke(a *attempt) error {
	w := r.workers.take(r.handler)
	w.attempts <- a
	err := w.await(a)
	_, crashed := err.(*crash)
	switch {
	case err == errAbandoned:
		close(w.attempts)
		r.abandoned.Add(1)
		go func() {
			<-w.results
			r.abandoned.Add(-1)
		}()
	case !crashed:
		r.workers.put(w)
	}
	return err
}
